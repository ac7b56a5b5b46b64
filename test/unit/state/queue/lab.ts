// A quick cluster with the real jobs and services cores, which records what starts and what is killed. Times are seconds.

import { checkInvariants } from "../../../../simulations/checkers/state/check-invariants.ts";
import { QueueWorld, workloadOfTask } from "../../../../simulations/worlds/queue/world.ts";
import { listQueue, type QueueEntry } from "../../../../src/explain/queue/listing.ts";
import type { Event } from "../../../../src/state/events.ts";
import type { QuickBehavior } from "../../../../src/testkit/quick/agent.ts";
import { roleCommands } from "../../../../src/testkit/roles.ts";
import type { RoleSpec } from "../../../../src/testkit/types.ts";

export const FOREVER = Number.POSITIVE_INFINITY;

type TaskBehavior = QuickBehavior & { readonly fails?: boolean };

interface LabOptions {
  /** The CPUs of each agent. Agents are in the racks r0 and r1 by turns. */
  readonly cpus: readonly number[];
  readonly preemption?: boolean;
  readonly preemptionNoticeMs?: number;
  readonly fairShareProtectionMs?: number;
  readonly roles?: Readonly<Record<string, RoleSpec>>;
  readonly latencyMs?: number;
  /** Tests that span days need a longer one. */
  readonly idlePassMs?: number;
  readonly hasStores?: boolean;
}

export class Lab extends QueueWorld {
  readonly agents;
  readonly events: Event[] = [];
  readonly launches: { readonly name: string; readonly at: number; readonly agentId: string }[] = [];
  /** The job or service of each task that the master has killed for other work, with the reason. */
  readonly victims: string[] = [];
  /** By job or service. */
  readonly behaviors: Map<string, (taskId: string) => TaskBehavior>;

  constructor({
    cpus,
    preemption = false,
    roles = {},
    latencyMs = 5,
    idlePassMs = 500,
    hasStores = false,
    ...policy
  }: LabOptions) {
    const behaviors: Lab["behaviors"] = new Map();
    const behaviorOf = (taskId: string): QuickBehavior => {
      const behavior = behaviors.get(workloadOfTask(taskId))?.(taskId) ?? { runMs: FOREVER };
      return behavior.fails === true ? { ...behavior, end: { state: "TASK_FAILED" } } : behavior;
    };
    super({
      policy: { preemption, ...policy },
      idlePassMs,
      roles: ["a", "b", "c", ...Object.keys(roles).filter((role) => role.includes("/"))],
      latencyMs,
      behaviorOf,
      hasStores,
    });
    const { cluster } = this;
    this.behaviors = behaviors;
    this.agents = cpus.map((each, at) => this.addAgent(`a${at}`, each, `r${at % 2}`));
    for (const command of roleCommands(roles)) cluster.submit(command);
    cluster.listeners.push({
      onEvent: (event, state) => {
        this.events.push(event);
        if (event.kind === "TaskLaunched")
          this.launches.push({
            name: workloadOfTask(event.taskId),
            at: cluster.now / 1_000,
            agentId: event.agentId,
          });
        if (event.kind !== "TaskKillRequested") return;
        const task = state.frameworks.get(event.frameworkId)?.tasks.get(event.taskId);
        if (task?.preempted !== undefined && task.kill === null)
          this.victims.push(`${workloadOfTask(task.id)} ${task.preempted.reason.kind}`);
      },
    });
  }

  /** Submits a job in role `a`, and lets a second pass. */
  async job(
    id: string,
    seconds: number,
    { owner, ...run }: { readonly owner?: string; readonly [field: string]: unknown } = {},
    behavior: (taskId: string) => Partial<TaskBehavior> = () => ({}),
  ): Promise<void> {
    this.behaviors.set(id, (taskId) => ({ runMs: seconds * 1_000, ...behavior(taskId) }));
    this.runJob(id, { role: "a", ...run }, owner);
    await this.run(1);
  }

  /** Fills the CPUs with tasks that end at different times, and queues 200 more. */
  async stream(role: string): Promise<void> {
    const runMs = (taskId: string) => 10_000 + 3_100 * (Number(taskId.split(".")[1]) % 4);
    await this.job("stream", 0, { role, instances: 200 }, (taskId) => ({ runMs: runMs(taskId) }));
  }

  async service(id: string, app: object, stopSeconds = 0): Promise<void> {
    this.behaviors.set(id, () => ({ runMs: FOREVER, stopMs: stopSeconds * 1_000 }));
    this.putService(id, { role: "a", ...app });
    await this.run(1);
  }

  async run(seconds: number): Promise<void> {
    await this.cluster.run(seconds * 1_000);
    checkInvariants(this.cluster.state);
  }

  /** Returns when each task of the job or service was launched, in whole seconds. */
  starts(name: string): readonly number[] {
    return this.launches.filter((each) => each.name === name).map(({ at }) => Math.floor(at));
  }

  holders(): readonly string[] {
    return [...this.cluster.state.preemption.holds.values()].map(({ name }) => name);
  }

  queue(): readonly QueueEntry[] {
    return listQueue(this.cluster.state, this.cluster.now);
  }

  runOf(jobId: string) {
    return [...(this.jobs.api?.state().runs.values() ?? [])].find(({ run }) => run.jobId === jobId);
  }
}
