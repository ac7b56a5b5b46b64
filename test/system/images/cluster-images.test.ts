// Cluster images with three agents, each with its own containerd, on a cluster that is secured with passwords.
// Guards: data and access.
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import { ARCHIVE_IMAGES_MAX, IMAGE_CONFIG_BYTES_MAX } from "../../../src/contract/images/limits.ts";
import {
  hasEnded,
  type ImageInfo,
  type ImageProgress,
  Images,
  Namespaces,
} from "../../../src/frameworks/sdk/index.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, getJson } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { LOGIN, startRegistry, type TestRegistry } from "../../support/registry.ts";
import { sandboxFile } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";
import { digestOf, filesOf, legacyArchive, MANIFEST_TYPE, tarOf } from "./archives.ts";
import { type ImageAgent, type ImageCluster, startImageCluster } from "./image-cluster.ts";

const ROLES = { admin: "admin", agents: "agent", kim: "member", lee: "member", val: "member" };
const POLICY = { ...DEFAULT_WORKLOAD_POLICY, hostNetwork: true };

let dir: string;
let registry: TestRegistry;
let site: ImageCluster;
let busybox: Buffer;
let namespaces: Namespaces;
/** Of kim, a developer of `shop`, and of lee, a developer of `bank`. */
let shop: Images;
let bank: Images;
const schedulers = new Map<string, ManualScheduler>();
let launches = 0;

const as = (principal: string) => ({
  masters: site.cluster.apis,
  credentials: { principal, secret: `${principal}-secret` },
});
const streamOf = (bytes: Buffer) => Readable.from([bytes]);
const layerOf = (text: string) => tarOf({ version: text });
const load = async (tag: string, text: string) =>
  assertDefined((await shop.load(streamOf(legacyArchive([busybox, layerOf(text)], tag))))[0], "image").image;
const without = (image: ImageInfo) =>
  assertDefined(
    site.agents.find(({ id }) => !image.agents.some((each) => each.id === id)),
    "a third agent",
  );

async function cli(...args: string[]): Promise<string> {
  const env = { TEPUI_PRINCIPAL: "kim", TEPUI_SECRET: "kim-secret", TEPUI_MASTER: site.cluster.apis.join() };
  const { code, stdout, stderr } = await tepui(args, { env });
  return code === 0 ? stdout : `failed: ${stderr}`;
}

/** @returns the task's output, or its message if it fails */
async function run(
  image: string,
  agent: ImageAgent,
  { namespace = "shop", isForced = false } = {},
): Promise<string> {
  const [id, scheduler] = [`t${launches++}`, assertDefined(schedulers.get(namespace), "scheduler")];
  const container = {
    type: "DOCKER",
    docker: { image, network: "NONE", force_pull_image: isForced },
  } as const;
  const command = "cat /version 2>/dev/null || echo -n $VERSION";
  await scheduler.launch({ id, cpus: 0.1, mem: 32, command }, { info: { container }, agentId: agent.id });
  const { state, message } = await eventually(`${id} to end`, () =>
    scheduler.statuses.get(id)?.find(hasEnded),
  );
  return state === "TASK_FINISHED"
    ? await readFile(await sandboxFile(site.cluster, id, "stdout"), "utf8")
    : `${message}`;
}

beforeAll(async () => {
  await ensurePrograms(["docker-registry"]);
  dir = await mkdtemp(join(tmpdir(), "tepui-images-"));
  const lines = Object.entries(ROLES).map(([name, role]) => `${name} ${name}-secret ${role}\n`);
  await writeFile(join(dir, "credentials"), lines.join(""), { mode: 0o600 });
  await writeFile(join(dir, "agent"), "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "admin", TEPUI_SECRET: "admin-secret" });
  await buildBusyboxArchive(join(dir, "busybox.tar"));
  busybox = Object.values(filesOf(await readFile(join(dir, "busybox.tar")))).reduce((a, b) =>
    a.length > b.length ? a : b,
  );
  registry = await startRegistry(join(dir, "registry"));
  site = await startImageCluster(dir, registry.address, {
    agents: 3,
    hasServices: true,
    masterFlags: ["--credentials", join(dir, "credentials")],
    agentFlags: ["--credential", join(dir, "agent")],
  });
  namespaces = new Namespaces(as("admin"));
  const members = { shop: ["--developer", "kim", "--viewer", "val"], bank: ["--developer", "lee"] };
  await Promise.all(
    Object.entries(members).map(async ([name, flags]) => {
      const env = {
        TEPUI_PRINCIPAL: "admin",
        TEPUI_SECRET: "admin-secret",
        TEPUI_MASTER: site.cluster.apis.join(),
      };
      // The offers that a scheduler holds count toward the share, and it needs one from every agent.
      const rules = ["--allow", "host-network", "--max", "share=100"];
      expect(await tepui(["namespace", "create", name, ...flags, ...rules], { env })).toMatchObject({
        code: 0,
      });
      const scheduler = new ManualScheduler(site.cluster, { name, roles: [name] });
      schedulers.set(name, scheduler);
    }),
  );
  [shop, bank] = [new Images(as("kim")), new Images(as("lee"))];
  await schedulers.get("shop")?.start();
});

afterAll(async () => {
  await Promise.all([...schedulers.values()].map(({ framework }) => framework.stop()));
  await site?.destroy();
  await registry?.stop();
  await rm(dir, { recursive: true, force: true });
});

/** A scheduler holds its offers, so only one is subscribed at a time. */
async function withScheduler<Result>(namespace: string | null, work: () => Promise<Result>): Promise<Result> {
  const replace = async (from: string | null, to: string | null) => {
    await schedulers.get(from ?? "")?.stop();
    if (to !== null)
      await schedulers
        .set(to, new ManualScheduler(site.cluster, { name: to, roles: [to] }))
        .get(to)
        ?.start();
  };
  await replace("shop", namespace);
  try {
    return await work();
  } finally {
    await replace(namespace, "shop");
  }
}

test("a loaded image has two copies, and runs on every agent without a registry, even if the pull is forced", async () => {
  const image = await load("web:1", "one");
  expect(image).toMatchObject({
    owner: "namespace:shop",
    tags: ["docker.io/library/web:1"],
    isCopying: false,
  });
  expect(image.agents).toHaveLength(2);
  expect(await Promise.all(site.agents.map((agent) => run("web:1", agent, { isForced: true })))).toEqual([
    "one",
    "one",
    "one",
  ]);
  expect(await registry.requests()).toEqual([]);
  expect(await getJson(`http://${site.cluster.apis[0]}/tepui/v1/orders`)).toSatisfy((log) =>
    /"by":"kim","kind":"ImageAdded"/.test(JSON.stringify(log)),
  );
});

test("another namespace cannot see, run or overwrite it, by any name", async () => {
  const { id, digest, reference } = await shop.inspect("web:1");
  const [agent] = site.agents as [ImageAgent];
  expect(await bank.list()).toEqual([]);
  await expect(bank.list({ namespace: "shop" })).rejects.toMatchObject({ status: 403 });
  await expect(bank.load(streamOf(busybox), { namespace: "shop" })).rejects.toMatchObject({ status: 403 });
  for (const name of ["web:1", id, reference])
    await expect(bank.save([name])).rejects.toMatchObject({ status: 404 });
  const names = ["web:1", id, reference, `tepui.cluster/${digest.replace(":", "/")}:held`];
  await withScheduler("bank", async () => {
    for (const name of names) expect(await run(name, agent, { namespace: "bank" })).toContain("no image");
  });
  await bank.load(streamOf(legacyArchive([busybox, layerOf("bank")], "web:1")));
  expect(await run("web:1", agent)).toBe("one");
  expect(
    (await fetch(`http://${agent.address}/tepui/v1/images`, { method: "POST", body: "{}\n" })).status,
  ).toBe(403);
});

test("an archive or registry that only names another namespace's layers does not yield them", async () => {
  const files = filesOf(await buffer(await shop.save(["web:1"])));
  const secret = layerOf("one");
  const secretPath = `blobs/${digestOf(secret).replace(":", "/")}`;
  await expect(bank.load(streamOf(tarOf({ ...files, [secretPath]: layerOf("two") })))).rejects.toThrow(
    "wrong content",
  );
  const claim = legacyArchive([busybox, layerOf("two")], "stolen:1", [busybox, secret].map(digestOf));
  await expect(bank.load(streamOf(claim))).rejects.toThrow("does not unpack to");
  const { digest } = await shop.inspect("web:1");
  const partial = createServer(({ url = "" }, response) => {
    const path = `blobs/sha256/${url.split(":").at(-1)}`;
    const status = path === secretPath ? 404 : 200;
    response.writeHead(status, { "Content-Type": MANIFEST_TYPE }).end(status === 200 ? files[path] : "");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void partial.close().closeAllConnections());
  await new Promise((resolve) => partial.once("listening", resolve));
  const host = `127.0.0.1:${(partial.address() as AddressInfo).port}`;
  await expect(bank.pull(`${host}/web@${digest}`)).rejects.toThrow(digestOf(secret));
  expect(await bank.list()).toHaveLength(1);
});

test("a viewer sees images without their variables, and changes nothing", async () => {
  const viewer = new Images(as("val"));
  expect((await viewer.inspect("web:1")).config).toMatchObject({ config: { Env: [] } });
  expect((await shop.inspect("web:1")).config).toMatchObject({ config: { Env: ["PATH=/bin"] } });
  for (const call of [
    () => viewer.save(["web:1"]),
    () => viewer.tag("web:1", "x"),
    () => viewer.remove("web:1"),
  ])
    await expect(call()).rejects.toMatchObject({ status: 403 });
});

test("an image pulled with a user's credentials runs on all agents, and a forced pull asks the registry", async () => {
  const name = `${registry.address}/shop/api:1`;
  const digest = await registry.push(join(dir, "busybox.tar"), "shop/api", "1", ["VERSION=pulled"]);
  await expect(shop.pull(name)).rejects.toMatchObject({ status: 404 });
  const dockerConfig = JSON.stringify({
    auths: { [registry.address]: { username: LOGIN.user, password: LOGIN.password } },
  });
  const progress: ImageProgress[] = [];
  const pulled = await shop.pull(name, { dockerConfig, onProgress: (step) => progress.push(step) });
  expect(pulled).toMatchObject({
    digest,
    isNew: true,
    image: { reference: `${registry.address}/shop/api@${digest}` },
  });
  expect(progress.map(({ status }) => status)).toContain("complete");
  expect((await shop.pull(name, { dockerConfig })).isNew).toBe(false);
  expect((await shop.lookUp(name, { dockerConfig })).descriptor.digest).toBe(digest);
  const requests = await registry.requests();
  expect(await Promise.all(site.agents.map((agent) => run(name, agent)))).toEqual([
    "pulled",
    "pulled",
    "pulled",
  ]);
  expect(await registry.requests()).toEqual(requests);
  expect(await run(name, site.agents[0] as ImageAgent, { isForced: true })).toContain(
    "requires authentication",
  );
});

test("a restricted registries rule refuses loads, and a loaded image does not run under an allowed name", async () => {
  await namespaces.update("shop", { policy: { ...POLICY, registries: [registry.address] } });
  onTestFinished(async () => void (await namespaces.update("shop", { policy: POLICY })));
  await expect(load("web:2", "two")).rejects.toThrow("rule registries");
  await expect(shop.pull("busybox")).rejects.toThrow("rule registries");
  const disguise = `${registry.address}/shop/web:1`;
  await shop.tag("web:1", disguise);
  expect(await run(disguise, site.agents[0] as ImageAgent)).toContain("no image");
  await shop.untag(disguise);
});

test("a service stays on its pinned image after the tag has moved, and pruning spares that image", async () => {
  const old = await load("app:1", "old");
  const requests = await registry.requests();
  const versions = async (): Promise<readonly string[]> =>
    (await cli("service", "logs", "app")).match(/old|new/g) ?? [];
  await withScheduler(null, async () => {
    const flags = ["--image", "app:1", "--network", "host", "--", "cat /version; echo; exec sleep 600"];
    expect(await cli("service", "run", "--name", "app", ...flags)).not.toContain("failed");
    await load("app:1", "new");
    expect(await cli("service", "scale", "app", "3")).not.toContain("failed");
    expect(
      await eventually("three logs", async () => ((all) => all.length === 3 && all)(await versions())),
    ).toEqual(["old", "old", "old"]);
    await expect(shop.remove(old.id)).rejects.toMatchObject({ status: 409 });
    expect(await cli("service", "restart", "app", "--pull")).not.toContain("failed");
    await eventually("the new image", async () => (await versions()).includes("new"));
    expect(await shop.prune()).toEqual([]);
    await cli("service", "rm", "app");
  });
  expect(await run(old.reference, site.agents[2] as ImageAgent)).toBe("old");
  expect(await registry.requests()).toEqual(requests);
});

test("an invalid archive is refused and leaves nothing behind", async () => {
  const before = await shop.list();
  const valid = legacyArchive([layerOf("a")], "bad:1");
  const many = JSON.stringify(Array.from({ length: ARCHIVE_IMAGES_MAX + 1 }, () => ({})));
  const cases: readonly (readonly [Buffer, number, string])[] = [
    [Buffer.alloc(0), 400, "neither an index.json nor a manifest.json"],
    [Buffer.alloc(4_000, "text"), 400, "not a tar archive"],
    [valid.subarray(0, 1_000), 400, "truncated"],
    [gzipSync(valid).subarray(0, 100), 400, "gzip data is invalid"],
    [Buffer.concat([Buffer.from("fd377a585a00", "hex"), Buffer.alloc(8_000_000)]), 400, "xz"],
    [legacyArchive([layerOf("a")], "Bad:1"), 400, "must be lowercase"],
    [legacyArchive([Buffer.alloc(4_000, "text")], "bad:1"), 400, "Invalid image archive"],
    [tarOf({ "manifest.json": many }), 400, "ARCHIVE_IMAGES_MAX"],
    [
      legacyArchive([layerOf("a")], "bad:1", undefined, { User: "x".repeat(IMAGE_CONFIG_BYTES_MAX) }),
      413,
      "IMAGE_CONFIG_BYTES_MAX",
    ],
  ];
  for (const [archive, status, text] of cases)
    await expect(shop.load(streamOf(archive))).rejects.toMatchObject({
      status,
      message: expect.stringContaining(text),
    });
  expect((await shop.list()).map(({ id }) => id)).toEqual(before.map(({ id }) => id));
  for (const { workDirectory } of site.agents)
    expect(await readdir(join(workDirectory, "image-uploads")).catch(() => [])).toEqual([]);
});

test("the CLI saves, deletes and loads an image, and deleting frees the agents' disks", async () => {
  const layer = layerOf("repeated");
  const [added] = await shop.load(streamOf(gzipSync(legacyArchive([busybox, layer, layer], "cli:1"))));
  const holders = async () =>
    (await Promise.all(site.agents.map((agent) => agent.blobs()))).filter((blobs) =>
      blobs.includes(digestOf(layer)),
    );
  expect(await holders()).toHaveLength(2);
  await cli("image", "save", "cli:1", "-o", join(dir, "saved.tar"));
  expect(await cli("image", "rm", "cli:1")).toContain("Deleted cli:1");
  await eventually("the layer to be deleted", async () => (await holders()).length === 0);
  expect(await cli("image", "load", join(dir, "saved.tar"))).toBe(
    `Loaded cli:1 (${added?.image.id.slice(7, 19)}).\n`,
  );
  expect(await cli("image", "ls")).toMatch(/^cli:1 +\w{12} +[\d.]+ +a\d, a\d$/m);
});

test("an agent rejects damaged copies and uses the holder that has a good one", async () => {
  const { image } = await shop.import(
    streamOf(gzipSync(busybox)),
    { config: { Env: ["PATH=/bin", "VERSION=imported"] } },
    { tags: ["imported"] },
  );
  const third = without(image);
  const paths = site.agents.filter((agent) => agent !== third).map((agent) => agent.blobPath(image.id));
  const good = await readFile(paths[0] ?? "");
  for (const path of paths) await writeFile(path, good.toString().replace("imported", "tampered"));
  expect((await run("imported", third)).match(/does not match/g)).toHaveLength(2);
  await writeFile(paths[0] ?? "", good);
  expect(await run("imported", third)).toBe("imported");
});

test("a lost holder's copy is replaced, and the agent deletes a removed image when it returns", async () => {
  const image = await load("spare:1", "spare");
  const [third, lost] = [
    without(image),
    site.agents.find(({ id }) => id === image.agents[0]?.id) as ImageAgent,
  ];
  await lost.stop("SIGKILL");
  await eventually("a new copy", async () =>
    (await shop.inspect("spare:1")).agents.some(({ id }) => id === third.id),
  );
  await shop.remove("spare:1");
  expect(await lost.blobs()).toContain(image.digest);
  lost.restart();
  await eventually("the old copy to be deleted", async () => !(await lost.blobs()).includes(image.digest));
});
