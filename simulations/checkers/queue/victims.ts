// Checks that no victim dies for a demand that does not start, and that a gang is preempted as a whole. A kill is excused
// only if, around that time, an agent or a framework was away or the user changed the demand.
import type { Event } from "../../../src/state/events.ts";
import { findTask } from "../../../src/state/lookups.ts";
import type { ClusterState, Task } from "../../../src/state/model.ts";
import type { Listener, QuickCluster } from "../../worlds/queue/cluster.ts";
import { workloadOfTask } from "../../worlds/queue/cores.ts";
import { type Check, createCheck } from "../check.ts";
import { liveTasks } from "../preemption/usage.ts";

const checkUsed: Check = createCheck("victims-are-used");
const checkWhole: Check = createCheck("gangs-are-whole");

/** From the kill to the launch of all tasks that it was for. */
const START_MS_MAX = 20_000;
/** A new leader has its agents and frameworks back by then, which is no excuse. */
const ABSENCE_MS_MIN = 900;

interface Kill {
  readonly at: number;
  readonly victim: string;
  /** The job or the service, and the launches that it still owes. */
  readonly name: string;
  owed: number;
}

export class VictimLog implements Listener {
  killed = 0;
  readonly #cluster: QuickCluster;
  #kills: Kill[] = [];
  #gangs: Task[] = [];
  /** The latest time at which an agent or a framework was away, and since when one is. */
  #absentAt = Number.NEGATIVE_INFINITY;
  #absentSince: number | null = null;
  readonly #changedAt = new Map<string, number>();

  constructor(cluster: QuickCluster) {
    this.#cluster = cluster;
  }

  excuse(name: string): void {
    this.#changedAt.set(name, this.#cluster.now);
  }

  onEvent(event: Event, state: ClusterState): void {
    if (event.kind === "TaskLaunched")
      for (const kill of this.#kills) if (kill.name === workloadOfTask(event.taskId)) kill.owed--;
    const task =
      event.kind === "TaskKillRequested" ? findTask(state, event.frameworkId, event.taskId) : undefined;
    if (task?.preempted === undefined || task.kill !== null) return;
    const { frameworkId, name, preemptionId } = task.preempted;
    if (state.preemption.active.get(preemptionId)?.phase !== "stopping") return;
    const demand = state.preemption.statements.get(frameworkId)?.demands.find((each) => each.name === name);
    this.#kills.push({
      at: this.#cluster.now,
      victim: task.id,
      name,
      owed: demand?.gang === undefined ? 1 : demand.count,
    });
    if (task.terms?.gang !== undefined) this.#gangs.push(task);
    this.killed++;
  }

  onApplied(state: ClusterState): void {
    this.#noteAbsence(state);
    for (const victim of this.#gangs.splice(0)) {
      // The launch of a gang takes several calls, and a victim may have been chosen between them.
      const isSpared = ({ terms, kill, launchedAt }: Task) =>
        terms?.gang === victim.terms?.gang && kill === null && launchedAt < (victim.preempted?.at ?? 0);
      const spared = liveTasks(state)
        .filter(isSpared)
        .map(({ id }) => id);
      checkWhole(spared.length === 0, "a part of a gang is preempted", () => ({ victim: victim.id, spared }));
    }
  }

  checkStarted(): void {
    const { now, state } = this.#cluster;
    this.#noteAbsence(state);
    for (const kill of this.#kills.filter(({ at, owed }) => owed > 0 && at + START_MS_MAX <= now)) {
      const excusedAt = Math.max(this.#absentAt, this.#changedAt.get(kill.name) ?? this.#absentAt);
      checkUsed(excusedAt >= kill.at - START_MS_MAX, "a victim died for a demand that did not start", () => ({
        ...kill,
      }));
    }
    this.#kills = this.#kills.filter(({ at, owed }) => owed > 0 && at + START_MS_MAX > now);
  }

  #noteAbsence({ absentAgents, absentFrameworks }: ClusterState): void {
    const { now } = this.#cluster;
    if (now - (this.#absentSince ?? now) >= ABSENCE_MS_MIN) this.#absentAt = now;
    this.#absentSince = absentAgents.size + absentFrameworks.size === 0 ? null : (this.#absentSince ?? now);
  }
}
