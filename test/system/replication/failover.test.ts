// Kills the leader repeatedly while a job runs. No task may be lost, duplicated or misreported, and each new leader
// must send offers quickly.
// Guards: data.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  Framework,
  runTasks,
  type TaskOutcome,
  type TaskRequest,
} from "../../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import {
  collectStatuses,
  leavesTerminalState,
  readLedger,
  recordRun,
  terminalStates,
} from "../../support/task-ledger.ts";

/** The number of failovers that must meet OFFERS_MS_MAX. Some may miss it on a busy machine. */
const ROUNDS = 5;
const ROUNDS_MAX = 12;
const TASKS = 300;
const FAILING_EVERY = 5;
const FAILING_CODE = 3;
/** The longest allowed time from the kill to the first offers. */
const OFFERS_MS_MAX = 2_000;

let cluster: TestCluster;
let ledger: string;

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 2, cpus: 4, mem: 4096 });
  ledger = join(cluster.dataDirectory, "ledger");
  await readLedger(ledger);
  await cluster.ready();
});

afterEach(() => cluster.destroy());

test("loses and duplicates no task when the leader is killed repeatedly", async () => {
  const framework = new Framework({ masters: cluster.apis, name: "failover", failoverTimeoutSeconds: 60 });
  const errors: Error[] = [];
  framework.on("error", (error) => void errors.push(error));
  const statuses = collectStatuses(framework);
  const launched: string[] = [];
  let finished = 0;
  await framework.start();
  // On a slow machine all tasks are launched before the last kill, and the job has suppressed offers.
  framework.on("subscribed", () => void framework.revive().catch(() => undefined));
  const job = runTasks(framework, requests(), {
    attemptsMax: 3,
    onLaunch: (taskId) => void launched.push(taskId),
    onUpdate: (_, { state }) => {
      if (state === "TASK_FINISHED") finished++;
    },
  });

  const times: number[] = [];
  const kills: number[] = [];
  const quick = () => times.filter((ms) => ms <= OFFERS_MS_MAX);
  while (quick().length < ROUNDS && times.length < ROUNDS_MAX) {
    const part = Math.min(0.6, (0.6 * (times.length + 1)) / (ROUNDS + 1)) * TASKS;
    await eventually(`${part} tasks to finish`, () => finished >= part, 60_000);
    times.push(await killLeader(framework, kills));
  }
  const outcomes = await job;
  await framework.stop({ teardown: true });

  const elections = await electionTimes(kills);
  process.stdout.write(`kill to next leader, ms: ${elections.join(", ")}; median ${median(elections)}\n`);
  process.stdout.write(`kill to first offers, ms: ${times.join(", ")}; median ${median(times)}\n`);
  expect(errors).toEqual([]);
  expect(quick().length, `kill to first offers, ms: ${times.join(", ")}`).toBeGreaterThanOrEqual(ROUNDS);
  checkOutcomes(outcomes);
  await checkLedger(launched, statuses);
});

function requests(): TaskRequest[] {
  return Array.from({ length: TASKS }, (_, i) => {
    const fails = i % FAILING_EVERY === 0;
    const end = fails ? `exit ${FAILING_CODE}` : `exit 0`;
    return {
      id: `${fails ? "bad" : "good"}-${i}`,
      cpus: 0.5,
      mem: 32,
      command: `${recordRun(ledger)}; sleep 0.5; ${end}`,
    };
  });
}

/** Appends the time of the kill to `kills`. Returns the milliseconds until the next leader's first offers. */
async function killLeader(framework: Framework, kills: number[]): Promise<number> {
  const victim = await cluster.leader();
  await eventually("the framework to follow the leader", () => framework.leader() === victim.api);
  const offered = new Promise<number>((resolve) => {
    framework.on("offers", () => {
      if (framework.leader() !== victim.api) resolve(performance.now());
    });
  });
  const killed = performance.now();
  kills.push(Date.now());
  await victim.stop("SIGKILL");
  const ms = Math.round((await offered) - killed);
  victim.start();
  await eventually(
    "the killed master to restart",
    async () => (await fetch(`http://${victim.api}/health`)).ok,
  );
  return ms;
}

/** Returns the milliseconds from each timestamp to the next won election, according to the masters' logs. */
async function electionTimes(sinceMs: readonly number[]): Promise<readonly number[]> {
  const logs = cluster.masters.map(({ name }) => join(cluster.dataDirectory, "logs", `${name}.log`));
  const lines = (await Promise.all(logs.map((log) => readFile(log, "utf8")))).join("\n").split("\n");
  const won = lines
    .filter((line) => line.includes('"role":"leader"') && line.includes('"ready":false'))
    .map((line) => Number(/"time":(\d+)/.exec(line)?.[1]))
    .sort((a, b) => a - b);
  return sinceMs.map((killedAt) => (won.find((time) => time >= killedAt) ?? Number.NaN) - killedAt);
}

function median(numbers: readonly number[]): number | undefined {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
}

function checkOutcomes(outcomes: readonly TaskOutcome[]): void {
  expect(outcomes).toHaveLength(TASKS);
  for (const { request, status, attempts } of outcomes) {
    const bad = request.id.startsWith("bad");
    expect({ id: request.id, state: status.state, attempts }).toMatchObject({
      state: bad ? "TASK_FAILED" : "TASK_FINISHED",
    });
    if (bad) expect(status.message).toContain(`exited with status ${FAILING_CODE}`);
  }
}

/** A task reported as finished or failed must have run exactly once. Any other task must not have run. */
async function checkLedger(
  launched: readonly string[],
  statuses: ReturnType<typeof collectStatuses>,
): Promise<void> {
  const runs = await readLedger(ledger);
  expect(new Set(launched).size).toBeGreaterThanOrEqual(TASKS);
  for (const taskId of new Set(launched)) {
    const updates = statuses.get(taskId) ?? [];
    const lines = runs.get(taskId) ?? [];
    const ends = terminalStates(updates);
    const details = { taskId, told: updates.map(({ state }) => state), lines };
    const ran = ends[0] === "TASK_FINISHED" || ends[0] === "TASK_FAILED";
    expect(ends, JSON.stringify(details)).toHaveLength(1);
    expect(leavesTerminalState(updates), JSON.stringify(details)).toBe(false);
    expect(lines, JSON.stringify(details)).toHaveLength(ran ? 1 : 0);
    expect(lines.every((line) => line.taskId === taskId)).toBe(true);
  }
  for (const taskId of runs.keys()) expect(launched).toContain(taskId);
}
