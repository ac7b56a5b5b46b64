// Clients that read the cluster state through any master that considers itself leader, as the operator API does. Their
// history is checked for linearizability: launches are writes, and lists of a framework's tasks are reads.
import type { FrameworkId } from "../../src/kernel/ids.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { between, pick } from "../../src/kernel/random.ts";
import type { Master } from "../../src/master/types.ts";
import type { ClusterState } from "../../src/state/model.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../src/testkit/virtual/sim-disk.ts";
import { type Check, createCheck } from "../checkers/check.ts";
import { History, type PendingCall } from "../checkers/linearizability/history.ts";
import { checkLinearizable } from "../checkers/linearizability/linearizability.ts";
import { type FlagsInput, flagsModel } from "../checkers/linearizability/models.ts";
import type { TaskLedger } from "../checkers/task-ledger.ts";

const check: Check = createCheck("linearizability");
/** Delay between reads. */
const READ_MS: Range = { low: 10, high: 500 };
/** Bounds the running time of the check. */
const READS_MAX = 400;
const SEARCH_STEPS_MAX = 200_000;

export interface ReaderOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly masters: readonly MasterMachine[];
  readonly ledger: TaskLedger;
}

type TaskIds = readonly string[] | null;

export class Reader {
  readonly #options: ReaderOptions;
  readonly #history = new History<FlagsInput, TaskIds>();
  readonly #life: Incarnation = { name: "reader", alive: true };
  /** The first launch call of each task. */
  readonly #onLaunch = new Map<string, PendingCall<TaskIds>>();
  #reads = 0;

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  start(): void {
    const { loop, random } = this.#options;
    loop.schedule(between(random, READ_MS.low, READ_MS.high) * 1_000, this.#life, () => {
      this.#read();
      if (this.#reads < READS_MAX) this.start();
    });
  }

  /** Records that a framework is about to send a launch. */
  onLaunch(frameworkId: string, taskIds: readonly string[]): void {
    for (const taskId of taskIds) {
      if (this.#onLaunch.has(taskId)) continue;
      const call = this.#history.call(frameworkId, frameworkId, { kind: "set", flag: taskId });
      this.#onLaunch.set(taskId, call);
    }
  }

  /** Records that the launch was acknowledged. */
  onLaunchAccepted(taskIds: readonly string[]): void {
    for (const taskId of taskIds) this.#onLaunch.get(taskId)?.completed(null);
  }

  check(): void {
    const { ledger } = this.#options;
    const operations = this.#history.operations().filter(({ key, input }) => {
      if (ledger.isRemoved(key) || ledger.tornDown.has(key)) return false;
      return input.kind !== "set" || ledger.of(key, input.flag).launchedAt !== null;
    });
    const verdict = checkLinearizable(flagsModel, operations, SEARCH_STEPS_MAX);
    check(verdict.ok !== false, "the client history is not linearizable", () => ({
      witness: verdict.ok === false ? verdict.witness : null,
    }));
  }

  #read(): void {
    const { masters, random } = this.#options;
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    const master = leaders.length === 0 ? null : pick(random, leaders).master;
    if (master === null) return;
    const ids = [...master.state().frameworks.keys()];
    if (ids.length === 0) return;
    this.#reads += 1;
    void this.#listTasks(master, pick(random, ids));
  }

  async #listTasks(master: Master, frameworkId: FrameworkId): Promise<void> {
    const call = this.#history.call("reader", frameworkId, { kind: "list" });
    const seen = tasksOf(master.state(), frameworkId);
    if (await master.confirmRead()) call.completed(seen);
    else call.rejected();
  }
}

function tasksOf(state: ClusterState, id: FrameworkId): readonly string[] {
  const framework = state.frameworks.get(id);
  if (framework === undefined) return [];
  const { tasks, unreachableTasks, completedTasks } = framework;
  return [...tasks.keys(), ...unreachableTasks.keys(), ...completedTasks.map(({ id: taskId }) => taskId)];
}
