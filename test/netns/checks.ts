// Checks a lab after its faults: client histories are linearizable, acknowledged writes are durable, all logs match,
// every store change is applied once, and every task has one terminal state.
import assert from "node:assert/strict";
import {
  checkLinearizable,
  type Operation,
  type Verdict,
} from "../../simulations/checkers/linearizability/linearizability.ts";
import { flagsModel, registerModel, splitByFlag } from "../../simulations/checkers/linearizability/models.ts";
import { formatWitness } from "../../simulations/checkers/linearizability/witness.ts";
import { hasEnded, type TaskStatus } from "../../src/frameworks/sdk/index.ts";
import { EXIT } from "../../src/host/exit-codes.ts";
import { commonIndex, type MemberLog, readMember, rebuild, stateAt } from "../support/rebuild.ts";
import { leavesTerminalState, readLedger, terminalStates } from "../support/task-ledger.ts";
import { tepui } from "../support/tepui.ts";
import type { ClientReport } from "./client-report.ts";
import type { JobReport } from "./job-report.ts";
import { dataDir, MASTERS } from "./lab.ts";
import { checkStore } from "./store-checks.ts";

type FinalClientReport = Extract<ClientReport, { readonly kind: "end" }>;

export interface Findings {
  readonly operations: number;
  readonly unanswered: number;
  readonly storeChanges: number;
  readonly storeRetries: number;
  /** Store changes that the SDK has reported as unknown. */
  readonly unknownOutcomes: number;
  readonly tasks: number;
  /** Index up to which all logs were compared. */
  readonly index: number;
  /** False if the linearizability check of the whole flag history reached its search limit. */
  readonly wholeChecked: boolean;
}

/** @param dir contains the data directories of the masters, which must be stopped */
export async function checkAll(
  dir: string,
  clients: readonly FinalClientReport[],
  job: JobReport,
): Promise<Findings> {
  assert.deepEqual(
    clients.flatMap(({ problems }) => problems),
    [],
  );
  const registers = clients.flatMap((client) => [...client.registers, ...client.store.operations]);
  const stores = clients.map(({ store }) => store);
  const storeChanges = checkStore(stores);
  const flags = clients.flatMap((client) => client.flags);
  expectLinearizable(registerModel(), registers, checkLinearizable(registerModel(), registers));
  const whole = checkLinearizable(flagsModel, flags);
  if (whole.ok !== true) {
    // Per-flag histories are faster to search and give more readable counterexamples.
    const single = splitByFlag(flags);
    expectLinearizable(registerModel(), single, checkLinearizable(registerModel(), single));
  }
  if (whole.ok === false) throw new Error(formatWitness(flagsModel, whole.witness));
  await Promise.all(MASTERS.map((host) => verifyLog(dataDir(dir, host))));
  const logs = await Promise.all(MASTERS.map((host) => readMember(`${dir}/${host}`, "data")));
  const index = checkLogs(logs);
  checkDurability(logs, index, flags);
  await checkTasks(`${dir}/ledger`, job);
  const all = [...registers, ...flags];
  return {
    operations: all.length,
    unanswered: all.filter(({ response: answer }) => answer === null).length,
    storeChanges,
    storeRetries: stores.reduce((sum, { retries }) => sum + retries, 0),
    unknownOutcomes: stores.flatMap(({ writes }) => writes).filter(({ outcome }) => outcome === "unknown")
      .length,
    tasks: job.outcomes.length,
    index,
    wholeChecked: whole.ok === true,
  };
}

function expectLinearizable<State, In, Out>(
  model: Parameters<typeof formatWitness<State, In, Out>>[0],
  history: readonly Operation<In, Out>[],
  verdict: Verdict<In, Out>,
): void {
  if (verdict.ok === false) throw new Error(formatWitness(model, verdict.witness));
  assert.equal(
    verdict.ok,
    true,
    `the linearizability check reached its search limit on ${history.length} operations`,
  );
}

/** Verifies checksums, continuity and digests with `tepui log verify`. */
async function verifyLog(directory: string): Promise<void> {
  const { code, stdout, stderr } = await tepui(["log", "verify", directory]);
  assert.equal(code, EXIT.done, `${directory}: ${stdout} ${stderr}`);
}

/** Checks that all logs have the same entries and produce the same state. */
function checkLogs(logs: readonly MemberLog[]): number {
  const index = commonIndex(logs);
  const [first, ...others] = logs;
  if (first === undefined) throw new Error("there are no logs");
  const entries = new Map(first.entries.map((entry) => [entry.index as number, entry]));
  const state = rebuild(first, index);
  for (const other of others) {
    for (const entry of other.entries) {
      const same = entry.index > index ? undefined : entries.get(entry.index);
      if (same === undefined) continue;
      assert.equal(entry.term, same.term, `term of entry ${entry.index} of ${other.name}`);
      assert.equal(Buffer.compare(entry.payload, same.payload), 0, `entry ${entry.index} of ${other.name}`);
    }
    assert.equal(Buffer.compare(rebuild(other, index), state), 0, `the state of ${other.name} at ${index}`);
  }
  return index;
}

/**
 * A flag whose set was acknowledged must exist unless a client tried to clear it. A flag whose clear was acknowledged
 * must not exist.
 */
function checkDurability(logs: readonly MemberLog[], index: number, flags: FinalClientReport["flags"]): void {
  const [log] = logs;
  if (log === undefined) return;
  const present = new Set([...stateAt(log, index).frameworks.values()].map(({ spec }) => spec.name));
  const clears = flags.filter(({ input }) => input.kind === "clear");
  const named = (operations: FinalClientReport["flags"]) =>
    new Set(operations.flatMap(({ input }) => (input.kind === "list" ? [] : [input.flag])));
  const maybeCleared = named(clears);
  const cleared = named(clears.filter(({ response: answer }) => answer !== null));
  const set = named(flags.filter(({ input, response: answer }) => input.kind === "set" && answer !== null));
  for (const flag of set)
    if (!maybeCleared.has(flag)) assert(present.has(flag), `${flag} was acknowledged but is missing`);
  for (const flag of cleared) assert(!present.has(flag), `${flag} was cleared but still exists`);
}

/** The states of a launch that was lost in transit, which can happen to every attempt. The ledger must show no run. */
const NEVER_RAN: ReadonlySet<string> = new Set(["TASK_UNKNOWN", "TASK_DROPPED"]);

/**
 * Checks that every launched task has one terminal state and ran at most once, and that each had the expected outcome.
 */
async function checkTasks(dir: string, job: JobReport): Promise<void> {
  assert.deepEqual(job.errors, []);
  for (const { id, state } of job.outcomes) {
    const expected = id.startsWith("bad") ? "TASK_FAILED" : "TASK_FINISHED";
    assert(state === expected || NEVER_RAN.has(state), `${id} ended as ${state}`);
  }
  const runs = await readLedger(dir);
  const reported = new Map(job.statuses);
  for (const taskId of job.launched) {
    const statuses = withoutUnknownAfterTerminal(reported.get(taskId) ?? []);
    const lines = runs.get(taskId) ?? [];
    const ends = terminalStates(statuses);
    const details = JSON.stringify({ taskId, told: statuses.map(({ state }) => state), lines });
    const ran = ends[0] === "TASK_FINISHED" || ends[0] === "TASK_FAILED";
    assert.equal(ends.length, 1, details);
    assert(!leavesTerminalState(statuses), details);
    assert.equal(lines.length, ran ? 1 : 0, details);
  }
  for (const taskId of runs.keys()) assert(job.launched.includes(taskId), taskId);
}

/** Drops the TASK_UNKNOWN that reconciliation returns after a task's terminal update was acknowledged. */
function withoutUnknownAfterTerminal(statuses: readonly TaskStatus[]): readonly TaskStatus[] {
  const first = statuses.findIndex(hasEnded);
  return statuses.filter(
    ({ state, reason }, i) => i <= first || state !== "TASK_UNKNOWN" || reason !== "REASON_RECONCILIATION",
  );
}
