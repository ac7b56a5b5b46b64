// No task dies in vain. The work for which a task is preempted starts, a gang is preempted as a whole, and preemption ends
// when the users stop changing things. Every other kill follows from something that a user or an operator has done.
import type { Event } from "../../../src/state/events.ts";
import type { PreemptedFor, Preemption } from "../../../src/state/scheduling/model.ts";
import { idOf, type UserObject } from "../../actors/users/objects.ts";
import { SILENT_ROLE } from "../../actors/users/teams.ts";
import { type Check, createCheck } from "../check.ts";
import { totalCpus } from "../preemption/usage.ts";
import type { SeenTask } from "./seen.ts";
import { type ClusterView, isSame } from "./view.ts";

const checkUsed: Check = createCheck("victims-are-used");
const checkGrant: Check = createCheck("grants-are-used");
const checkWhole: Check = createCheck("gangs-are-whole");
const checkEnds: Check = createCheck("preemption-ends");
const checkCause: Check = createCheck("kills-have-a-cause");

/** From the kill to the launch of all tasks that it was for. */
const START_MS_MAX = 20_000;
/** The time that a change takes to reach the master, and that the master takes to notice a lost connection. */
const DELAY_MS = 2_000;
const DETECTION_MS = 30_000;
/** How often the same work may take the place of the same other work, while nothing changes and no task finishes. */
const REPEATS_MAX = 24;
/** Preemption has ended if there is none for this long. */
const QUIET_MS = 6_000;

interface Debt {
  readonly atMs: number;
  readonly victim: string;
  readonly demand: PreemptedFor;
  /** Undefined for Kubernetes. */
  readonly object: UserObject | undefined;
  launches: number;
}

export class Kills {
  victims = 0;
  readonly #view: ClusterView;
  readonly #repeats = new Map<string, number>();
  #debts: Debt[] = [];
  #gangs: SeenTask[] = [];
  #lastMs = -Infinity;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  whyUndecided(): string | null {
    return this.#debts.length > 0 || this.#view.nowMs < this.#lastMs + QUIET_MS
      ? "tasks are being preempted"
      : null;
  }

  /** Sees the state before the event. */
  observe(event: Event): void {
    const view = this.#view;
    if (event.kind === "LeaderElected" && this.#debts.length > 0)
      view.note("a leader changes during a preemption");
    if (event.kind === "TaskStatusUpdated" && event.status.state === "TASK_FINISHED") this.#repeats.clear();
    if (event.kind === "TaskLaunched")
      for (const debt of this.#debts)
        if (debt.object ? isSame(debt.object, view.workOf(event.taskId)) : debt.demand.role === event.role)
          debt.launches--;
    if (event.kind === "PreemptionEnded" && event.unused?.cause === "declined") this.#checkDeclined(event.id);
    if (event.kind === "PreemptionStarted") this.#checkShares(event.preemption);
    const task = event.kind === "TaskKillRequested" ? view.task(event.taskId) : undefined;
    if (task === undefined || task.kill !== null) return;
    if (task.preempted === undefined) this.#checkCause(task);
    else if (view.state.preemption.active.get(task.preempted.preemptionId)?.phase === "stopping")
      this.#preempted(task, task.preempted);
  }

  /** Must be called after each entry. */
  checkGangs(): void {
    for (const victim of this.#gangs.splice(0)) {
      // The launch of a gang takes several calls, and a victim may have been chosen between them.
      const isSpared = ({ terms, kill, launchedAt }: SeenTask) =>
        terms?.gang === victim.terms?.gang && kill === null && launchedAt < (victim.preempted?.at ?? 0);
      const spared = this.#view
        .tasks()
        .filter(isSpared)
        .map(({ id }) => id);
      checkWhole(spared.length === 0, "a part of a gang is preempted", () => ({ victim: victim.id, spared }));
    }
  }

  sample(): void {
    const { changes, nowMs } = this.#view;
    this.#debts = this.#debts.filter((debt) => debt.launches > 0 && !this.#isExcused(debt));
    if (changes.isTouchedSince(nowMs - START_MS_MAX, "failover")) return;
    for (const debt of this.#debts)
      checkUsed(nowMs < debt.atMs + START_MS_MAX, "a victim died for work that did not start", () => ({
        ...debt,
      }));
  }

  /** A role that ends up with the lower share could preempt in return. CPUs dominate only the SDK frameworks' shares. */
  #checkShares(preemption: Preemption): void {
    const view = this.#view;
    const { role, held, victims } = preemption;
    if (view.objectNamed(preemption)?.kind !== "group") return;
    const shareOf = (name: string, uses: readonly Pick<SeenTask, "role" | "resources">[]) =>
      totalCpus(uses.filter((use) => use.role === name)) / (view.options.roles[name]?.weight ?? 1);
    const staying = view.tasks().filter(({ kill, preempted }) => kill === null && preempted === undefined);
    const granted = [...view.state.preemption.active.values()].map((each) => ({
      ...each,
      resources: each.held,
    }));
    const own = shareOf(role, [...staying, { role, resources: held }]);
    for (const victim of victims.filter(
      ({ reason, taskIds }) =>
        reason?.kind === "fair-share" && view.workOf(taskIds[0] ?? "")?.kind === "group",
    )) {
      const left = shareOf(victim.role, [...view.tasks(), ...granted]) - shareOf(victim.role, [victim]);
      checkEnds(own <= left, "preemption reverses the order of two roles' shares", () => ({
        own,
        left,
        preemption,
      }));
    }
  }

  /** The master and the framework disagree about where the task fits. */
  #checkDeclined(id: number): void {
    const { state, changes, nowMs } = this.#view;
    const grant = state.preemption.active.get(id);
    // The simulated SDK frameworks give any offer to their most urgent group, which the master may take for a refusal.
    if (grant !== undefined && this.#view.objectNamed(grant)?.kind === "group") return;
    checkGrant(
      changes.isTouchedSince(nowMs - START_MS_MAX, "operator", "faults"),
      "a framework declines what it has asked for",
      () => ({ grant }),
    );
  }

  #isExcused({ atMs, object, demand }: Debt): boolean {
    const { changes } = this.#view;
    return (
      changes.isTouchedSince(atMs - DELAY_MS, "operator", object ? idOf(object) : demand.role) ||
      changes.isTouchedSince(atMs - DETECTION_MS, "reboot", "faults")
    );
  }

  #preempted(task: SeenTask, demand: PreemptedFor): void {
    const view = this.#view;
    this.victims++;
    if (task.terms?.gang !== undefined) this.#gangs.push(task);
    if (task.work?.gang) view.note("a gang is preempted");
    if (demand.reason.kind !== "time-limit") view.note(`a task is preempted for ${demand.reason.kind}`);
    // The master cannot know what a framework without stated demand would launch.
    if (demand.role === SILENT_ROLE) return;
    const stated =
      view.state.preemption.statements
        .get(demand.frameworkId)
        ?.demands.filter(({ name }) => name === demand.name) ?? [];
    const [launches = 1] = stated
      .map(({ gang, count }) => (gang === undefined ? 1 : count))
      .sort((a, b) => a - b);
    const object = view.objectNamed(demand);
    if (launches > 1) view.note("a task is preempted for a gang");
    this.#debts.push({ atMs: view.nowMs, victim: task.id, demand, object, launches });
    if (object === undefined || object.kind === "job") return;
    const pair = `${idOf(object)} ${view.changes.goalsSince(0, object).length} preempts ${task.role}`;
    const repeats = (this.#repeats.get(pair) ?? 0) + 1;
    checkEnds(repeats <= REPEATS_MAX, "preemption continues although demand is constant", () => ({ pair }));
    this.#repeats.set(pair, repeats);
    this.#lastMs = view.nowMs;
  }

  /** minimums.ts judges the kills of services. */
  #checkCause({ id, work, agentId, launchedMs }: SeenTask): void {
    const view = this.#view;
    if ((work?.kind !== "job" && work?.kind !== "container") || work.gang) return;
    const goals = view.changes.goalsSince(launchedMs - DELAY_MS, work);
    const isUnwanted = goals.some(
      (goal) => !goal?.count || (work.kind === "container" && goal.work !== work),
    );
    const hasCause =
      isUnwanted ||
      view.agent(agentId)?.isDraining === true ||
      view.drainOf(id) !== undefined ||
      view.changes.isTouchedSince(view.nowMs - DETECTION_MS, "faults");
    checkCause(hasCause, "a task is killed that its user wants", () => ({ id, work }));
  }
}
