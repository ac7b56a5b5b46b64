// Follows docs/guides/deploying-an-application.md on a secured cluster of three machines, as a developer of a namespace. Visitors
// use the shop all the time. Each test continues from the previous one.
// Guards: nothing beyond test/common/services/applications/releases.test.ts.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { ApplicationView } from "../../../src/contract/calls/releases.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { postgresStandIn } from "../../images/databases.ts";
import { storeStandIns } from "../../images/stand-in.ts";
import { traefikStandIn } from "../../images/tools.ts";
import type { Daemon, Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { Pebble } from "../services/https/programs.ts";
import { pushImages } from "./images.ts";
import { shopImage } from "./shop-image.ts";

const GUIDE = readFileSync(
  join(import.meta.dirname, "../../../docs/guides/deploying-an-application.md"),
  "utf8",
);
const blocks = (language: string) =>
  [...GUIDE.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "gms"))].map(([, text = ""]) => text);
const block = (text: string) =>
  assertDefined(
    blocks("sh").find((each) => each.includes(text)),
    `the guide's block with ${text}`,
  );
const RECOVERY_TIMEOUT_MS = 120_000;

let cluster: SetupCluster;
let pebble: Pebble;
let kim: Environment;
let visitors: Daemon | undefined;

const run = (script: string, env = kim) => cluster.workstation.run(`set -e\n${script}`, { env });
const shell = (script: string) => cluster.workstation.shell(script, { env: kim });
const entry = () => assertDefined(cluster.servers[0], "a server");
const curl = (host: string) =>
  `curl -sS --fail --max-time 20 --cacert roots.pem --connect-to ::${entry().address}: https://${host}/`;
const visit = (host = "shop.example.com") => run(curl(host));
const rowsIn = (page: string) => Number(page.split(" ")[1]);

/** It costs much less than a CLI process. */
async function get<Body>(path: string): Promise<Body> {
  const requests = cluster.servers.map(
    ({ address }) =>
      `curl -fsS --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN https://${address}:5059${path}`,
  );
  return JSON.parse(await run(requests.join(" || ")));
}

async function latestRelease() {
  return (await get<ApplicationView>("/v2/applications/shop")).releases[0];
}

/** The versions of the site and of the job. */
async function versions(): Promise<readonly (string | undefined)[]> {
  const job = await get<{ run: { docker: { image: string } } }>("/v1/jobs/shop.cleanup");
  return [(await visit()).split(" ")[0], job.run.docker.image.split(":")[1]];
}

async function consoleTasks(): Promise<readonly object[]> {
  const { tasks } = await cluster.get<{ tasks: { name: string; state: string }[] }>("/tasks?limit=1000");
  return tasks.filter(({ name, state }) => name.startsWith("console.") && state === "TASK_RUNNING");
}

async function leadingMachines(): Promise<readonly [master: Machine, services: Machine]> {
  const state = await cluster.get<{ leader: string; frameworks: { name: string; webui_url: string }[] }>(
    "/state",
  );
  const at = (url = "") =>
    assertDefined(
      cluster.servers.find(({ address }) => url.includes(`${address}:`)),
      `the machine of ${url}`,
    );
  return [at(state.leader), at(state.frameworks.find(({ name }) => name === "marathon")?.webui_url)];
}

beforeAll(async () => {
  await ensurePrograms(["pebble", "openssl", "curl"]);
  cluster = await startSetupCluster({
    ports: "[80-80,443-443,31000-32000]",
    async prepare({ directory, workstation }, production) {
      const registry = join(directory, "registry");
      await storeStandIns(registry, [await postgresStandIn(), await traefikStandIn()]);
      await pushImages(registry, ["1.7.0", "1.8.0", "broken"].map(shopImage));
      // The servers have an HTTPS_PROXY.
      await workstation.run(
        `sed -i '/^\\[Service\\]/a Environment=NO_PROXY=${workstation.address}' ${production}/*/tepui-services.service`,
      );
    },
  });
  const { workstation, admin } = cluster;
  pebble = await Pebble.install(workstation, entry().address);
  await pebble.start(90 * 86_400);
  const setup = block("namespace create").replace('"$EMAIL"', `ops@example.com ${pebble.flags}`);
  const { TEPUI_CERT: _cert, TEPUI_KEY: _key, ...shared } = admin;
  kim = { ...shared, TEPUI_TOKEN: (await run(setup, admin)).trim().split("\n").at(-1) ?? "" };
  await workstation.write(join(workstation.home, "shop.yaml"), blocks("yaml").join(""));
});

afterEach(() => expect(visitors?.log() ?? "").not.toContain("curl:"));

afterAll(() => cluster?.destroy());

test("one file puts the application on HTTPS, after its migration", async () => {
  expect(await run(`exec 2>&1\n${block("tag=1.7.0")}`)).toMatch(
    /migrated to 1\.7\.0.*release 1 of \/shop has finished/s,
  );
  expect(await visit()).toBe("1.7.0 1\n");
  const loop = `while sleep 0.2; do ${curl("shop.example.com")}; done`;
  visitors = cluster.workstation.start("visitors", ["sh", "-c", loop]);
});

test("a release finishes although the CLI and the leaders are killed", async () => {
  const [master, services] = await leadingMachines();
  const [apply = ""] = block("app show").split("\n");
  const cli = cluster.workstation.start("apply", apply.split(" "), { env: kim });
  await eventually(
    "the release to start",
    async () => (await latestRelease())?.number === 2,
    undefined,
    cli.log,
  );
  await Promise.all([
    cli.stop("SIGKILL"),
    cluster.stop(master, "master", "SIGKILL"),
    cluster.stop(services, "services", "SIGKILL"),
  ]);
  await eventually(
    "the release",
    async () => (await latestRelease())?.status === "finished",
    RECOVERY_TIMEOUT_MS,
  );
  await cluster.start(master, "master");
  await cluster.start(services, "services");
  expect(await run(block("app show"))).toMatch(/no changes.*^2 \(current\) +finished +\S+ +shop:kim/ms);
  expect(await versions()).toEqual(["1.8.0", "1.8.0"]);
});

test("a failed migration changes neither the site nor the job", async () => {
  const { code, stderr } = await shell("tepui apply shop.yaml --set tag=broken");
  expect(stderr).toMatch(/the migration has a conflict.*release 3 of \/shop has failed and was rolled back/s);
  expect(code).toBe(1);
  expect(await versions()).toEqual(["1.8.0", "1.8.0"]);
});

test("a bad secret is rolled back, and a console and a new instance get the good one", async () => {
  const { code, stderr } = await shell("printf wrong | tepui secret set secret-key --restart");
  expect([code, stderr]).toEqual([1, expect.stringContaining("rolled back")]);
  const script = "echo $VERSION $(printf %s $SECRET_KEY | wc -c) $(./manage.py shell); exit 7";
  const result = await shell(`echo 'select count(*) > 0 from visits' | tepui app run web -- '${script}'`);
  expect(result).toMatchObject({ code: 7, stdout: "1.8.0 64 t\n" });
  await run("tepui service scale web 3");
  expect(await run("tepui exec web -- sh -c 'echo $VERSION'")).toBe("1.8.0\n");
});

test("a rollback returns the service and the job, and keeps the data and the number of instances", async () => {
  const rows = rowsIn(await visit());
  expect(await run(block("app rollback"))).toMatch(
    /^\/shop will return to release 1\n.*1\.8\.0 → \S+1\.7\.0/s,
  );
  expect(await versions()).toEqual(["1.7.0", "1.7.0"]);
  expect(rowsIn(await visit())).toBeGreaterThan(rows);
  expect(await get("/v2/apps/shop/web")).toMatchObject({ app: { instances: 3 } });
  await run("openssl rand -hex 32 | tepui secret set secret-key");
});

test("a console has a terminal, and ends with a CLI that is killed", async () => {
  const terminal = "script -qec \"tepui app run web -- 'test -t 0 && exit 5'\" /dev/null";
  expect(await shell(terminal)).toMatchObject({ code: 5 });
  const cli = cluster.workstation.start("console", ["tepui", "app", "run", "web", "--", "sleep", "600"], {
    env: kim,
  });
  await eventually("the console", async () => (await consoleTasks()).length === 1, undefined, cli.log);
  await cli.stop("SIGKILL");
  await eventually("the console to end", async () => (await consoleTasks()).length === 0);
});

test("a preview whose host is not in DNS has its job, and fails on a repetition too", async () => {
  await pebble.setAddress("late.example.com", cluster.workstation.address);
  for (const result of ["release 1 of /shop/pr-7 has finished", "no changes"]) {
    const { code, stdout, stderr } = await shell(
      block("--name pr-7").replace("pr-7.example", "late.example"),
    );
    expect(stderr).toMatch(/its site is not served: .*late\.example\.com/);
    expect([code, stdout]).toEqual([1, expect.stringContaining(result)]);
  }
  expect(await run("tepui job start pr-7/cleanup")).toContain("cleared by 1.8.0");
});

test("a preview has its own database, and leaves nothing behind", async () => {
  await run(block("--name pr-7"));
  expect(await visit("pr-7.example.com")).toBe("1.8.0 1\n");
  expect(await run("tepui app run pr-7/web -- grep search /etc/resolv.conf")).not.toMatch(/ shop\.svc/);
  expect(await run("tepui app ls")).toMatch(/^\/shop\/pr-7 +2 +finished +2 +1 +\S+ +\d{4}-/m);
  expect(await run(block("app rm"))).toContain("volume shop/pr-7_pgdata is deleted");
  const lists = await run("tepui app ls; tepui service ls; tepui job ls; tepui volume ls");
  expect(lists).toContain("pgdata");
  expect(lists).not.toContain("pr-7");
  expect(await versions()).toEqual(["1.7.0", "1.7.0"]);
});

test("the data and the releases survive a power loss of all machines", async () => {
  expect(visitors?.log().match(/^1\.\d\.0 \d+$/gm)?.length).toBeGreaterThan(50);
  await visitors?.stop();
  const rows = rowsIn(await visit());
  const release = await latestRelease();
  await cluster.powerCycle();
  for (const server of cluster.servers)
    for (const daemon of ["master", "services", "agent"] as const) await cluster.start(server, daemon);
  expect(rowsIn(await eventually("the application", visit, RECOVERY_TIMEOUT_MS))).toBeGreaterThan(rows);
  expect(await latestRelease()).toEqual(release);
});
