// Writable layers and container files on a secured cluster with containerd. The tests run in order and share a layer.
// Guards: data and access.
import { execFileSync } from "node:child_process";
import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type LayerRequest, layerParameters } from "../../../src/contract/layers/request.ts";
import { connectToAgents } from "../../../src/frameworks/sdk/agent/connect.ts";
import { exportFiles, readArchive, statPath, writeArchive } from "../../../src/frameworks/sdk/agent/files.ts";
import { listChanges, listLayers, removeLayer } from "../../../src/frameworks/sdk/agent/layers.ts";
import { hasEnded, type Offer, taskInfo, Volumes } from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { tarOf } from "../../support/archives.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler, offeredAmount } from "../../support/manual-scheduler.ts";
import { sandboxFile } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";

let directory: string;
let runtime: PreparedRuntime;
let cluster: TestCluster;
let scheduler: ManualScheduler;
let agent: string;
let taskCount = 0;

const identity = (principal: string) => ({ credentials: { principal, secret: `${principal}-secret` } });
const clientOf = (name: string) => connectToAgents({ masters: cluster.apis, ...identity(name) });
const cli = (args: readonly string[], name = "admin") =>
  tepui(args, {
    env: { TEPUI_PRINCIPAL: name, TEPUI_SECRET: `${name}-secret`, TEPUI_MASTER: cluster.apis.join() },
  });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-layers-"));
  await mkdir(join(directory, "shared/site"), { recursive: true });
  const roles = { admin: "admin", agents: "agent", ann: "member", bob: "member", kim: "member" };
  const lines = Object.entries(roles).map(([name, role]) => `${name} ${name}-secret ${role}\n`);
  await writeFile(join(directory, "credentials"), lines.join(""), { mode: 0o600 });
  await writeFile(join(directory, "agent"), "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "admin", TEPUI_SECRET: "admin-secret" });
  runtime = await chooseRuntime("containerd", directory);
  cluster = await startTestCluster({
    masters: 1,
    masterFlags: ["--credentials", join(directory, "credentials")],
    agentFlags: [...runtime.agentFlags, "--credential", join(directory, "agent")],
  });
  await cluster.ready();
  agent = cluster.agents[0]?.api ?? "";
  const allowed = ["--allow", "host-network", "--allow", `host-mounts=${directory}`];
  for (const { stderr, code } of await Promise.all([
    cli(["namespace", "create", "shop", "--developer", "ann", "--developer", "bob", ...allowed]),
    cli([
      "namespace",
      "create",
      "bank",
      "--developer",
      "ann",
      "--developer",
      "kim",
      ...allowed,
      "--allow",
      "root=none",
    ]),
  ]))
    expect(code, stderr).toBe(0);
  scheduler = await startScheduler("ann", "shop");
});

afterAll(async () => {
  await scheduler?.stop().catch(() => undefined);
  await cluster?.destroy();
  await runtime?.close();
  await rm(directory, { recursive: true, force: true });
});

async function startScheduler(principal: string, role: string): Promise<ManualScheduler> {
  const started = new ManualScheduler(cluster, {
    name: "boxes",
    roles: [role],
    ...identity(principal),
  });
  await started.start();
  return started;
}

async function launch(command: string, layer: LayerRequest | null, options: Record<string, string> = {}) {
  const id = `task-${++taskCount}`;
  const parameters = [
    ...(layer === null ? [] : layerParameters(layer)),
    ...Object.entries(options).map(([key, value]) => ({ key, value })),
  ];
  const container = { type: "DOCKER", docker: { image: runtime.image ?? "", parameters } } as const;
  const fits = (each: Offer) =>
    offeredAmount(each, "cpus") >= 1 &&
    offeredAmount(each, "mem") >= 64 &&
    offeredAmount(each, "disk") >= 128;
  const offer = await scheduler.takeWhole(`an offer for ${id}`, fits);
  const task = { ...taskInfo(id, { id, command, cpus: 0.1, mem: 64 }, offer), container };
  await scheduler.framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
  return { id, ended: () => eventually(`${id} to end`, () => scheduler.statuses.get(id)?.find(hasEnded)) };
}

/** Returns the task's output. */
async function run(...args: Parameters<typeof launch>): Promise<string> {
  const { id, ended } = await launch(...args);
  const { state, message } = await ended();
  if (state !== "TASK_FINISHED") throw new Error(message);
  return await readFile(await sandboxFile(cluster, id, "stdout"), "utf8");
}

const put = (layer: string, path: string, files: Record<string, string>, user = "ann") =>
  writeArchive(
    clientOf(user),
    agent,
    { layer, path },
    tarOf(Object.entries(files).map(([name, content]) => ({ path: name, content }))),
  );

async function get(layer: string, path: string, user = "ann"): Promise<string> {
  const input = await buffer(await readArchive(clientOf(user), agent, { layer, path }));
  return execFileSync("tar", ["-xO"], { input, encoding: "utf8" });
}

const WEB = { id: "web", mustExist: true };
const DATA = { volume: "data:/data" };

test("a layer exists before its first command, and keeps files and volumes between tasks", async () => {
  const { id, ended } = await launch("echo ran > /ran", { id: "web", isLayerOnly: true }, DATA);
  await ended();
  expect(new Set(scheduler.states(id))).toEqual(new Set(["TASK_FINISHED"]));
  await put("web", "/", { "app/a": "layer ", "data/b": "volume " });
  expect(await run("cat /app/a /data/b; test ! -e /ran && echo 1 > /n", WEB, DATA)).toBe("layer volume ");
  expect(await run("echo 2 >> /n; rm /bin/vi; cat /n", WEB, DATA)).toBe("1\n2\n");
  expect(await run("cat /data/b; ls /n 2>/dev/null || echo none", null, DATA)).toBe("volume none\n");
});

test("changes and export describe the layer without its volumes", async () => {
  const changes = await listChanges(clientOf("ann"), agent, "web");
  expect(changes.map(({ kind, path }) => `${kind} ${path}`)).toEqual([
    "added /app",
    "added /app/a",
    "modified /bin",
    "deleted /bin/vi",
    "added /data",
    "added /n",
  ]);
  const input = await buffer(await exportFiles(clientOf("ann"), agent, { layer: "web" }));
  const names = execFileSync("tar", ["-t"], { input, encoding: "utf8" }).split("\n");
  expect(names).toEqual(expect.arrayContaining(["app/a", "data/", "bin/sh"]));
  expect(names.filter((name) => ["data/b", "bin/vi"].includes(name))).toEqual([]);
});

test("only the owner's tasks in the same namespace can use a layer", async () => {
  await expect(run("true", { id: "other", mustExist: true })).rejects.toThrow("(layer-missing)");
  await expect(run("true", { id: "../web" })).rejects.toThrow('"tepui-layer" with "../web"');
  for (const [principal, role] of [
    ["bob", "shop"],
    ["ann", "bank"],
  ] as const) {
    await scheduler.stop();
    scheduler = await startScheduler(principal, role);
    await expect(run("true", WEB, { user: "5" })).rejects.toThrow("belongs to another framework");
  }
  // The owner keeps its layers under a new framework id.
  await scheduler.stop();
  scheduler = await startScheduler("ann", "shop");
  expect(await listLayers(clientOf("kim"), agent)).toEqual([]);
  for (const user of ["kim", "bob"]) {
    await expect(get("web", "/n", user)).rejects.toMatchObject({ status: 403 });
    await expect(put("web", "/", { n: "" }, user)).rejects.toMatchObject({ status: 403 });
    await expect(listChanges(clientOf(user), agent, "web")).rejects.toMatchObject({ status: 403 });
    await expect(removeLayer(clientOf(user), agent, "web")).rejects.toMatchObject({ status: 403 });
  }
});

test("a running task holds its layer across an agent restart, and its files stay accessible", async () => {
  const waiting = await launch("until [ -e /mem/stop ]; do sleep 0.05; done", WEB, {
    ...DATA,
    tmpfs: "/mem",
  });
  await scheduler.until(waiting.id, "TASK_RUNNING");
  await cluster.agents[0]?.stop("SIGKILL");
  cluster.agents[0]?.start();
  await eventually("the agent", () => listLayers(clientOf("ann"), agent));
  await cluster.ready();
  await expect(run("true", WEB)).rejects.toThrow("the layer web is in use");
  await expect(removeLayer(clientOf("ann"), agent, "web")).rejects.toMatchObject({ status: 409 });
  expect(await get("web", "/data/b")).toBe("volume ");
  expect(await listChanges(clientOf("ann"), agent, "web")).toContainEqual({ kind: "added", path: "/n" });
  await expect(get("web", "/proc/version")).rejects.toMatchObject({ status: 404 });
  await put("web", "/mem", { stop: "" });
  expect(await waiting.ended()).toMatchObject({ state: "TASK_FINISHED" });
});

test("a layer survives a reboot under its task, and the loss of its image", async () => {
  const { id, ended } = await launch("echo 3 >> /n; sleep 600", WEB, DATA);
  await scheduler.until(id, "TASK_RUNNING");
  await eventually("the write", async () => (await get("web", "/n")).includes("3"));
  const [{ containerId = "" } = {}] = await listLayers(clientOf("ann"), agent, { id: "web" });
  const ctr = (...args: string[]) =>
    execFileSync("ctr", ["-a", runtime.agentFlags.at(-1) ?? "", "-n", "tepui", ...args]);
  await cluster.agents[0]?.stop("SIGKILL");
  // After a reboot, containerd has the container but not its task.
  ctr("tasks", "delete", "--force", containerId);
  ctr("images", "remove", "--sync", JSON.parse(`${ctr("containers", "info", containerId)}`).Image);
  await rename(runtime.image ?? "", join(directory, "moved.tar"));
  cluster.agents[0]?.start();
  await ended();
  expect(await run("cat /n", WEB, DATA)).toBe("1\n2\n3\n");
  await rename(join(directory, "moved.tar"), runtime.image ?? "");
});

test("a removed volume is not created again, and its successor is not written to", async () => {
  const volumes = new Volumes({ masters: cluster.apis, ...identity("ann") });
  await eventually("the removal", () => volumes.remove("shop/data").then(() => true));
  await eventually("the agent to remove the data", () =>
    get("web", "/data/b").then(
      () => false,
      () => true,
    ),
  );
  await run("echo new > /data/b", null, DATA);
  await expect(put("web", "/data", { b: "" })).rejects.toThrow("the volume at /data no longer exists");
  await expect(get("web", "/data/b")).rejects.toMatchObject({ status: 404 });
});

test("a read-only root is refused, and a host path that became a symlink is not followed", async () => {
  const site = join(directory, "shared/site");
  await run("true", { id: "site" }, { "read-only": "true", volume: `${site}:/site` });
  await expect(put("site", "/", { a: "" })).rejects.toThrow("container rootfs is marked read-only");
  await put("site", "/site", { a: "host" });
  expect(await readFile(join(site, "a"), "utf8")).toBe("host");
  await rm(site, { recursive: true });
  await symlink(directory, site);
  await expect(get("site", "/site/agent")).rejects.toMatchObject({ status: 404 });
});

test("tepui cp needs no tar in the image, and gives the files to the task's user", async () => {
  await run("rm /bin/tar", { id: "bare" });
  const script = "until [ -e tmp/copy/a ]; do sleep 0.05; done; stat -c %u tmp/copy/a; sleep 600";
  const { id } = await launch(script, { id: "bare" }, { user: "7:8", workdir: "/" });
  await scheduler.until(id, "TASK_RUNNING");
  await mkdir(join(directory, "local"));
  await writeFile(join(directory, "local/a"), "content");
  expect(await cli(["cp", join(directory, "local"), `${id}:tmp/copy`], "bob")).toMatchObject({
    code: 0,
    stderr: "",
  });
  expect(await cli(["cp", `${id}:/tmp/copy/a`, join(directory, "back")], "bob")).toMatchObject({
    code: 0,
    stderr: "",
  });
  expect(await readFile(join(directory, "back"), "utf8")).toBe("content");
  await eventually(
    "the owner",
    async () => (await readFile(await sandboxFile(cluster, id, "stdout"), "utf8")) === "7\n",
  );
});

test("where the policy forbids root, uploads belong to the container's user and host paths are refused", async () => {
  await scheduler.stop();
  scheduler = await startScheduler("kim", "bank");
  await run("true", { id: "safe" }, { user: "5:6" });
  await put("safe", "/", { file: "" }, "kim");
  expect(
    await run("stat -c %u:%g /file", { id: "safe" }, { user: "5:6", volume: `${directory}/shared:/s` }),
  ).toBe("5:6\n");
  await expect(statPath(clientOf("kim"), agent, { layer: "safe", path: "/s" })).rejects.toThrow(
    "(rule root)",
  );
});

test("an operator sees and removes the layers of a framework that is gone", async () => {
  await scheduler.stop();
  await eventually("the tasks to end", async () =>
    (await listLayers(clientOf("admin"), agent)).every(({ containerId }) => containerId === undefined),
  );
  const layers = JSON.parse((await cli(["layer", "ls", "--json"])).stdout);
  expect(layers).toContainEqual(expect.objectContaining({ id: "web", status: "orphaned", role: "shop" }));
  expect((await cli(["layer", "rm", "s"])).stderr).toContain("matches several layers");
  expect(await cli(["layer", "rm", "we", "site", "safe", "bare"])).toMatchObject({ code: 0, stderr: "" });
  expect(await listLayers(clientOf("admin"), agent)).toEqual([]);
});
