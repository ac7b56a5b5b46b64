// Drains agents that run batch tasks.
// Guards: nothing.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, postJson, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { startTepui } from "../support/tepui.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 2, cpus: 1, hasServices: true });
  await cluster.ready();
});

afterAll(() => cluster.destroy());

const file = (name: string) => join(cluster.dataDirectory, name);
const until = (name: string) => `until [ -e ${file(name)} ]; do sleep 0.1; done`;
/** Records its start, and ends once the file `NAME.end` exists. */
const work = (name: string) => `echo >> ${file(name)}; ${until(`${name}.end`)}`;
const starts = async (name: string) => (await readFile(file(name), "utf8")).length;
const started = (name: string, count: number) =>
  eventually(`${count} starts of ${name}`, async () => (await starts(name)) === count);

function start(words: string, ...rest: string[]) {
  return startTepui([...words.split(" "), ...rest], { env: { TEPUI_MASTER: cluster.apis.join(",") } });
}

async function cli(words: string, ...rest: string[]): Promise<string> {
  const { code, stdout, stderr } = await start(words, ...rest).ended;
  expect(code, stderr).toBe(0);
  return stdout;
}

async function startWaitingDrain() {
  const drain = start("agents drain S0 --wait 600");
  await eventually("the drain to wait", () => drain.stderr().includes("waiting up to 600 s"));
  return drain;
}

test("batch tasks finish before the drain, across an interrupted command and a restart of the master", async () => {
  await cli("agents deactivate S1");
  const job = start("job run --name array -n 2 --cpus 0.1 --", work("array"));
  await started("array", 2);
  expect(await cli("agents drain S0 --wait 600 --dry-run")).toContain("600 s for 2 batch tasks (array)");
  (await startWaitingDrain()).child.kill("SIGINT");
  const drain = await startWaitingDrain();
  const leader = await cluster.leader();
  await leader.stop("SIGKILL");
  // Longer than the drain's poll interval.
  await sleep(1_500);
  leader.start();
  await cluster.leader();
  await writeFile(file("array.end"), "");
  expect(await drain.ended, drain.stderr()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("drained"),
  });
  expect([(await job.ended).code, await starts("array")]).toEqual([0, 2]);
});

test("a gang that needs longer is queued again, even if a peer of the drained task fails first", async () => {
  await cli("agents reactivate S0");
  const run = start("run --name once --cpus 0.1 --", work("once"));
  await started("once", 1);
  await cli("agents reactivate S1");
  const first = `trap 'sleep 1; touch ${file("gang.end")}; sleep 2' TERM; ${work("gang")}; exit 1`;
  const job = start(
    "job run --name gang --gang -n 2 --cpus 0.6 --",
    `[ $TEPUI_ATTEMPT = 2 ] && exit; ${first}`,
  );
  await started("gang", 2);
  const drain = await start("agents drain S0 --wait 600 --max-grace 3").ended;
  expect(drain).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("stopping 2 batch tasks (gang, once)"),
  });
  expect((await run.ended).stderr).toContain("its agent was drained");
  await cli("agents reactivate S0");
  expect(await job.ended).toMatchObject({ code: 0, stderr: expect.stringContaining("an agent was drained") });
  expect(await cli("job show gang")).toContain("1 attempt requeued by a drain");
});

test("a machine in the maintenance schedule can be drained, and its job is queued again when it goes down", async () => {
  await cli("job run --name long --detach --cpus 0.1 --", work("long"));
  await started("long", 1);
  const [{ hostname }] = JSON.parse(await cli("agents list --json"));
  const machine_ids = [{ hostname, ip: "127.0.0.1" }];
  const master = `http://${(await cluster.leader()).api}`;
  await postJson(`${master}/maintenance/schedule`, {
    windows: [{ machine_ids, unavailability: { start: { nanoseconds: 1 } } }],
  });
  await cli("agents drain S0 --dry-run");
  await postJson(`${master}/machine/down`, machine_ids);
  await eventually("the requeue", async () => (await cli("job show long")).includes("requeued by a drain"));
});
