// Two teams share a secured cluster of three machines. Each works only with its own token.
// Guards: access.

import { beforeAll, expect, test } from "vitest";
import type { Environment } from "../../machines/machine.ts";
import type { SetupCluster } from "../../machines/setup-cluster.ts";
import { shareCluster } from "../../shared/cluster.ts";
import { eventually } from "../../support/cluster.ts";

const CPUS = 12;

const sharedCluster = shareCluster();
let cluster: SetupCluster;
let shop: Environment;
let research: Environment;

const run = (env: Environment, script: string) => cluster.workstation.run(`set -e\n${script}`, { env });
async function failure(env: Environment, script: string): Promise<string> {
  const { code, stdout, stderr } = await cluster.workstation.shell(script, { env });
  expect(code, `${script}\n${stdout}`).not.toBe(0);
  return stdout + stderr;
}
async function runningTasks(env: Environment): Promise<{ id: string; name: string }[]> {
  const tasks = JSON.parse(await run(env, "tepui ps --json"));
  return tasks.filter(({ state }: { state: string }) => state === "TASK_RUNNING");
}

beforeAll(async () => {
  cluster = await sharedCluster();
  await run(cluster.admin, `tepui namespace create shop --guarantee "cpus:4;mem:1024"`);
  await run(cluster.admin, `tepui namespace create research --guarantee "cpus:2;mem:1024" --max share=100`);
  shop = await cluster.member("kim", "shop", "developer");
  research = await cluster.member("lee", "research", "developer");
});

test("a job fills the cluster, including the other team's unused guarantee", async () => {
  await run(
    research,
    `tepui job run crunch -n ${CPUS} --cpus 1 --mem 32 --image busybox --detach -- sh -c 'trap exit TERM; sleep 600 & wait'`,
  );
  await eventually("all CPUs to be in use", async () => (await runningTasks(research)).length === CPUS);
});

test("the other team's service runs, and the job's tasks say why they ended", async () => {
  const before = await runningTasks(research);
  await run(
    shop,
    "tepui service run front --image nginx --instances 2 --cpus 1 --mem 32 --env KEY=shop-only",
  );
  expect(await runningTasks(shop)).toHaveLength(2);
  const after = new Set((await runningTasks(research)).map(({ id }) => id));
  const victims = before.filter(({ id }) => !after.has(id));
  expect(victims).toHaveLength(2);
  const reason = await run(research, `tepui why ${victims[0]?.id}`);
  expect(reason).toMatch(/preempted .* below its guarantee/i);
  expect(reason).not.toMatch(/shop|front/);
});

test("whatif simulates the tasks on the namespaces' networks", async () => {
  const report = await cluster.servers[0]?.run(
    "tepui whatif --log /var/lib/tepui/master --preemption false --json",
  );
  const { recorded, baseline } = JSON.parse(report ?? "");
  const started = ({ rows }: { rows: { role: string; frameworkId: string | null; started: number }[] }) =>
    rows.find(({ role, frameworkId }) => role === "research" && frameworkId === null)?.started;
  expect([started(recorded), started(baseline)]).toEqual([CPUS, CPUS]);
});

test("neither team sees or changes the other's work", async () => {
  const lists =
    "tepui ps; tepui service ls; tepui job ls; tepui roles; tepui namespace ls; tepui frameworks list";
  expect(await run(research, lists)).not.toMatch(/shop|front/);
  expect(await run(shop, lists)).not.toMatch(/research|crunch/);
  const [{ id } = { id: "" }] = await runningTasks(shop);
  expect(await run(shop, `tepui logs ${id}; tepui exec ${id} -- env`)).toMatch(/started.*shop-only/s);
  for (const command of [`logs ${id}`, `exec ${id} -- true`, `stop ${id}`, "service scale /shop/front 0"])
    await failure(research, `tepui ${command}`);
  await failure(research, "tepui run --role shop --image busybox -- true");
});

test("neither team reaches the other's containers or the host", async () => {
  const [{ id: front } = { id: "" }] = await runningTasks(shop);
  const [{ id: crunch } = { id: "" }] = await runningTasks(research);
  const address = (await run(shop, `tepui exec ${front} -- hostname -i`)).trim();
  for (const target of ["front.shop.svc.mesos", address]) {
    const request = `timeout 2 wget -qO- http://${target}/`;
    expect(await run(shop, `tepui exec ${front} -- ${request}`)).toContain("Welcome");
    await failure(research, `tepui exec ${crunch} -- ${request}`);
  }
  expect(await failure(research, "tepui job run peek --image busybox -v /:/host -- true")).toContain(
    "host-mounts",
  );
  expect(await failure(shop, "tepui service run plain -- sleep 600")).toContain("plain-processes");
});

test("the job gets its resources back when the service is removed", async () => {
  await run(shop, "tepui service rm front");
  await eventually("all tasks of the job to run", async () => (await runningTasks(research)).length === CPUS);
});
