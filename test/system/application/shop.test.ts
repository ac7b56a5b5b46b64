// Follows docs/guides/deploying-an-application.md on a secured cluster of three machines, as an operator with a token.
// Guards: nothing beyond test/system/volumes/moving.test.ts.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, startUnit } from "../../machines/setup-cluster.ts";
import { eventually } from "../../support/cluster.ts";
import { pushShopImages } from "./images.ts";

const GUIDE = readFileSync(
  join(import.meta.dirname, "../../../docs/guides/deploying-an-application.md"),
  "utf8",
);
const blocks = (language: string) =>
  [...GUIDE.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "gms"))].map(([, text = ""]) => text);
const [DEFINITION = ""] = blocks("yaml");
const [DEPLOY = "", UPDATE = ""] = blocks("sh");
const RECOVERY_TIMEOUT_MS = 120_000;

let cluster: SetupCluster;
let operator: Environment;
/** The machine that has the volume. Clients connect to it, because the test never drains it. */
let entry: Machine;

beforeAll(async () => {
  cluster = await startSetupCluster({ ports: "[80-80,31000-32000]" });
  await pushShopImages(join(cluster.directory, "registry"));
  operator = await cluster.user("kim", "operator");
  const { workstation } = cluster;
  await workstation.write(join(workstation.home, "shop.yaml"), DEFINITION);
  await workstation.write(join(workstation.home, "nginx.conf"), blocks("nginx").join(""));
});

afterAll(() => cluster?.destroy());

const run = (script: string, env = operator) => cluster.workstation.run(`set -e\n${script}`, { env });
const visit = () => run(`curl --silent --show-error --fail --max-time 20 http://${entry.address}/`);
const rowsIn = (page: string) => Number(page.split(" ")[1]);

async function machinesOf(app: string): Promise<Machine[]> {
  const url = `https://${entry?.address ?? "10.0.0.1"}:5059/v2/apps/shop/${app}/tasks`;
  const { tasks } = JSON.parse(await run(`curl -sS --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN ${url}`));
  return cluster.servers.filter(({ hostname }) =>
    tasks.some(({ host }: { host: string }) => host === hostname),
  );
}

/** Sends requests one after another until the action has finished. All must succeed. @returns the last page */
async function losesNoRequest(action: () => Promise<unknown>): Promise<string> {
  let isDone = false;
  const done = action().finally(() => {
    isDone = true;
  });
  done.catch(() => undefined);
  const errors: string[] = [];
  while (!isDone) await visit().catch((error: Error) => errors.push(error.message));
  await done;
  expect(errors).toEqual([]);
  return visit();
}

async function visitSeveralTimes(): Promise<void> {
  for (let i = 0; i < 20; i++) await visit();
}

async function leaderMachine(): Promise<Machine> {
  const address = await run(
    "curl -sS -o /dev/null -w '%{redirect_url}' --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN https://10.0.0.1:5050/master/redirect",
  );
  return assertDefined(
    cluster.servers.find((server) => address.includes(`${server.address}:`)),
    `the leader ${address}`,
  );
}

function startDaemon(machine: Machine, daemon: string) {
  return startUnit(machine, `/etc/tepui-${daemon === "agent" ? "agent" : "master"}/tepui-${daemon}.service`);
}

test("one file of under 60 lines, with one host port, deploys the application", async () => {
  expect(DEFINITION.split("\n").length).toBeLessThan(60);
  expect(DEFINITION.match(/hostPort/g)).toHaveLength(1);
  expect(await run(DEPLOY)).toMatch(/^1 1$/m);
  entry = assertDefined((await machinesOf("db"))[0], "the machine of Postgres");
  for (const { address } of cluster.servers) expect(await run(`curl -sS ${address}`)).toMatch(/^1 \d+$/m);
});

test("an update loses no request, although nginx resolved the name only once", async () => {
  let output = "";
  const page = await losesNoRequest(async () => {
    output = await run(`exec 2>&1\n${UPDATE}`);
  });
  expect(page).toMatch(/^2 /);
  expect(output).toMatch(/^.*\d{4}-\d\d-\d\dT.*ready to accept connections/m);
});

test("a drain loses no request", async () => {
  const others = [...(await machinesOf("cache")), ...(await machinesOf("web")), ...cluster.servers];
  const { hostname } = assertDefined(
    others.find((machine) => machine !== entry),
    "another machine",
  );
  await losesNoRequest(() => run(`tepui agents drain ${hostname} --wait 120`));
  await run(`tepui agents reactivate ${hostname}`);
});

test("no request is lost when the leader, then all masters, then all agent processes are killed", async () => {
  const leader = await leaderMachine();
  const kill = (machines: readonly Machine[], daemon: string) =>
    Promise.all(
      machines.map(({ hostname }) => cluster.units.get(`${hostname}/tepui-${daemon}`)?.stop("SIGKILL")),
    );
  await losesNoRequest(async () => {
    await kill([leader], "master");
    await eventually("a new leader", () => run("tepui service scale shop/web 4"));
    await kill(cluster.servers, "master");
    await visitSeveralTimes();
    for (const server of cluster.servers) await startDaemon(server, "master");
    await eventually("a leader", () => run("tepui service scale shop/web 3"), RECOVERY_TIMEOUT_MS);
    await kill(cluster.servers, "agent");
    await visitSeveralTimes();
  });
});

test("the data survives a power loss of all machines", async () => {
  const rows = rowsIn(await visit());
  await cluster.powerCycle();
  for (const server of cluster.servers)
    for (const daemon of ["master", "services", "agent"]) await startDaemon(server, daemon);
  const page = await eventually("the application", visit, RECOVERY_TIMEOUT_MS);
  expect(rowsIn(page)).toBeGreaterThan(rows);
});

test("removing the services keeps the volume", async () => {
  await run("tepui service rm shop");
  expect(await run("tepui volume ls")).toMatch(new RegExp(`pgdata.*${entry.hostname}`));
});
