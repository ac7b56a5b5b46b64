// A job's task takes held resources only if it does not delay the holder: at the start that `tepui queue` has promised, the
// holder must still fit beside the tasks whose time limits have not ended. The only exceptions are those of the order.
import type { Event, TaskLaunched } from "../../../src/state/events.ts";
import { topLevelRole } from "../../../src/state/namespaces/held.ts";
import type { QueueHold } from "../../../src/state/scheduling/queue-model.ts";
import { RecentUsage } from "../../../src/state/scheduling/shares/recent-usage.ts";
import { nameOf, SHOP, type Work } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";
import { capacityOf, totalCpus } from "../preemption/usage.ts";
import type { ClusterView } from "./view.ts";

const check: Check = createCheck("backfill-ends-in-time");

/** An offer that is older than the hold may be used for this long. */
const OFFER_MS = 4_000;

export class Backfill {
  readonly #view: ClusterView;
  /** When each hold got its current agents and start. */
  readonly #placedMs = new Map<number, number>();
  /** The oldest hold that each work has had since its last launch, by name. */
  readonly #turns = new Map<string, number>();

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Sees the state before the event. */
  observe(event: Event): void {
    const view = this.#view;
    if (event.kind === "HoldPlaced") {
      if (!this.#placedMs.has(event.hold.id)) view.note("resources are held");
      this.#placedMs.set(event.hold.id, view.nowMs);
      if (!this.#turns.has(event.hold.name)) this.#turns.set(event.hold.name, event.hold.id);
    }
    if (event.kind !== "TaskLaunched") return;
    const work = view.workOf(event.taskId);
    if (work?.kind !== "job") return;
    for (const hold of view.state.preemption.holds.values())
      if (!this.#mayPass(work, hold) && !this.#hasUsedLess(work, hold)) this.#check(event, work, hold);
    if (!work.gang) this.#turns.delete(nameOf(work));
  }

  /** The holder's own role has its own order. A guarantee and an older hold go first. */
  #mayPass(work: Work, { id, role, awaitsQuota }: QueueHold): boolean {
    const isNew = this.#view.nowMs < (this.#placedMs.get(id) ?? Infinity) + OFFER_MS;
    return (
      isNew ||
      awaitsQuota ||
      work.role === role ||
      work.role === SHOP ||
      (this.#turns.get(nameOf(work)) ?? id) < id
    );
  }

  /** Among jobs, the team with the lower usage goes first. With a time limit, up to twice the holder's usage is allowed. */
  #hasUsedLess(work: Work, hold: QueueHold): boolean {
    const { state } = this.#view;
    if (this.#view.objectNamed(hold)?.kind !== "job") return false;
    const usage = new RecentUsage(state, state.time);
    const [own, other] = [topLevelRole(work.role), topLevelRole(hold.role)];
    const sinceOfferHours = OFFER_MS / 3_600_000 / usage.weightOf(own);
    return (
      usage.ofTeam(own) - sinceOfferHours <=
      (work.timeLimitSeconds === undefined ? 1 : 2) * usage.ofTeam(other)
    );
  }

  #check(launch: TaskLaunched, work: Work, hold: QueueHold): void {
    const view = this.#view;
    const held = totalCpus(hold.parts.filter(({ agentId }) => agentId === launch.agentId));
    const tasks = view.tasks().filter(({ agentId }) => agentId === launch.agentId);
    const spare = capacityOf(view.state, launch.agentId) - held - totalCpus([launch]);
    if (held === 0 || totalCpus(tasks) <= spare) return;
    view.note("a task starts on held resources");
    if (hold.startAt === null || hold.isOpenEnded || hold.startAt - view.state.time > 3_600_000) return;
    const startMs = view.nowMs + hold.startAt - view.state.time;
    const outlasts = (each: Work | undefined, launchedMs: number) =>
      !each?.backfill && launchedMs + (each?.timeLimitSeconds ?? Infinity) * 1_000 > startMs + OFFER_MS;
    const staying = tasks.filter((task) => task.kill === null && outlasts(task.work, task.launchedMs));
    check(
      !outlasts(work, view.nowMs) || totalCpus(staying) <= spare,
      "a task may run past the start of the holder",
      () => ({ taskId: launch.taskId, work, hold }),
    );
  }
}
