// An SDK framework that keeps groups of tasks running in one role, and states its demand and budgets. Its framework id
// and tasks survive a restart, as if they were in a store.
import type { Offer, TaskInfo, TaskStatus } from "../../src/contract/types.ts";
import {
  amountOf,
  Framework,
  type FrameworkOptions,
  hasEnded,
  taskInfo,
} from "../../src/frameworks/sdk/index.ts";
import { COMMAND_VARIABLES } from "../../src/testkit/virtual/sim-runtime.ts";

export interface TaskGroupSpec {
  /** Unique in the cluster. Task ids start with it. */
  readonly name: string;
  readonly cpus: number;
  readonly priority: number;
  /** 0 states no budget. */
  readonly minHealthy: number;
  /** Milliseconds from SIGTERM to exit; -1 ignores SIGTERM. */
  readonly termMs: number;
}

const MEM = 32;
const GRACE_SECONDS = 3;
const SYNC_INTERVAL_MS = 2_000;
const REFUSE_SECONDS = 60;

export class Team {
  readonly role: string;
  readonly groups: readonly TaskGroupSpec[];
  readonly isSilent: boolean;
  /** Status updates with REASON_CONTAINER_PREEMPTED. */
  preempted = 0;
  readonly #counts = new Map<TaskGroupSpec, number>();
  /** Whether each launched task is known to be running, in launch order. */
  readonly #tasks = new Map<string, boolean>();
  readonly #syncMs: number;
  #launches = 0;
  #framework: Framework | undefined;

  /** @param isSilent never sends REQUEST, like a framework that was written for Mesos */
  constructor(role: string, groups: readonly TaskGroupSpec[], isSilent = false, syncMs = SYNC_INTERVAL_MS) {
    this.#syncMs = syncMs;
    this.isSilent = isSilent;
    this.role = role;
    this.groups = groups;
  }

  /** Starts a new scheduler process. */
  start(connection: Pick<FrameworkOptions, "masters" | "platform">): void {
    const frameworkId = this.#framework?.id();
    const framework = new Framework({
      ...connection,
      name: this.role,
      user: "nobody",
      roles: [this.role],
      ...(frameworkId === undefined ? {} : { frameworkId }),
    });
    this.#framework = framework;
    framework.on("offers", (offers) => {
      for (const offer of offers) this.#onOffer(framework, offer);
    });
    framework.on("update", (status) => this.#onUpdate(framework, status));
    framework.on("subscribed", () => {
      this.#stateDemand();
      ignoreFailure(framework.reconcile());
      if (this.#tasks.size > 0) ignoreFailure(framework.reconcile([...this.#tasks.keys()]));
    });
    framework.on("error", () => undefined);
    const budgets = this.groups
      .filter(({ minHealthy }) => minHealthy > 0)
      .map(({ name, minHealthy }) => ({ name, minHealthy, taskIdPrefixes: [`${name}.`] }));
    if (!this.isSilent) framework.setBudgets({ budgets });
    ignoreFailure(framework.start());
    this.#syncRegularly(framework);
  }

  /** Takes effect at once if a scheduler process is connected. */
  scale(group: TaskGroupSpec, count: number): void {
    this.#counts.set(group, count);
    this.#stateDemand();
    if (this.#framework !== undefined) this.#sync(this.#framework);
  }

  /** Returns the number of tasks that are not launched. It is negative if the group has too many. */
  waiting(group: TaskGroupSpec): number {
    return (this.#counts.get(group) ?? 0) - this.#idsOf(group).length;
  }

  /** Returns the number of tasks for which TASK_RUNNING has arrived. */
  running(group: TaskGroupSpec): number {
    return this.#idsOf(group).filter((id) => this.#tasks.get(id)).length;
  }

  #idsOf({ name }: TaskGroupSpec): readonly string[] {
    return [...this.#tasks.keys()].filter((id) => id.startsWith(`${name}.`));
  }

  #stateDemand(): void {
    if (this.isSilent) return;
    this.#framework?.setDemand(() =>
      this.groups.map((group) => {
        const { name, cpus, priority } = group;
        return { name, priority, resources: { cpus, mem: MEM }, count: Math.max(0, this.waiting(group)) };
      }),
    );
  }

  #syncRegularly(framework: Framework): void {
    framework.clock.after(this.#syncMs, () => {
      const unconfirmed = [...this.#tasks].filter(([, isRunning]) => !isRunning).map(([id]) => id);
      if (unconfirmed.length > 0) ignoreFailure(framework.reconcile(unconfirmed));
      this.#sync(framework);
      this.#syncRegularly(framework);
    });
  }

  #sync(framework: Framework): void {
    for (const group of this.groups)
      for (const id of this.#idsOf(group).slice(this.#counts.get(group) ?? 0))
        ignoreFailure(framework.kill(id));
    if (this.groups.some((group) => this.waiting(group) > 0)) ignoreFailure(framework.revive());
  }

  #onOffer(framework: Framework, offer: Offer): void {
    let [cpus, mem] = [amountOf(offer, "cpus"), amountOf(offer, "mem")];
    const tasks: TaskInfo[] = [];
    for (const group of this.groups.toSorted((a, b) => b.priority - a.priority)) {
      for (; this.waiting(group) > 0 && cpus >= group.cpus && mem >= MEM; cpus -= group.cpus, mem -= MEM)
        tasks.push(this.#newTask(group, offer));
    }
    const operations = tasks.length === 0 ? [] : [{ type: "LAUNCH", launch: { task_infos: tasks } } as const];
    ignoreFailure(framework.accept([offer], operations, REFUSE_SECONDS));
  }

  #newTask({ name, cpus, priority, termMs }: TaskGroupSpec, offer: Offer): TaskInfo {
    const id = `${name}.${++this.#launches}`;
    this.#tasks.set(id, false);
    const environment = { [COMMAND_VARIABLES.runMs]: "Infinity", [COMMAND_VARIABLES.termMs]: `${termMs}` };
    const request = { id, cpus, mem: MEM, priority, environment, command: "simulated" };
    return taskInfo(id, { ...request, killGraceSeconds: GRACE_SECONDS }, offer);
  }

  #onUpdate(framework: Framework, status: TaskStatus): void {
    const id = status.task_id.value;
    if (!hasEnded(status) && status.state !== "TASK_UNREACHABLE") {
      this.#tasks.set(id, status.state === "TASK_RUNNING");
      return;
    }
    if (!this.#tasks.delete(id)) return;
    if (status.reason === "REASON_CONTAINER_PREEMPTED") this.preempted += 1;
    this.#sync(framework);
  }
}

/** Calls fail during faults. The next synchronization or subscription repeats them. */
function ignoreFailure(call: Promise<unknown>): void {
  call.catch(() => undefined);
}
