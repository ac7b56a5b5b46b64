// An update with canaries goes no further than them until the user promotes it, or they have been healthy for their time.
import type { Event } from "../../../src/state/events.ts";
import type { Goal, Work } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";
import type { HealthyVersions } from "./healthy-versions.ts";
import type { Seen, SeenTask } from "./seen.ts";

type View = Seen & { readonly healthyVersions: HealthyVersions };

const check: Check = createCheck("canaries-wait");

/** The time that the framework takes to see a healthy instance, and that a change takes to reach it. */
const DELAY_MS = 5_000;

interface Health {
  /** When all canaries first ran, and since when they have run without a break. */
  readonly firstMs: number;
  readonly sinceMs: number;
}

export class Canaries {
  readonly #view: View;
  readonly #health = new Map<Work, Health>();
  readonly #promoted = new Set<Work>();

  constructor(view: View) {
    this.#view = view;
  }

  /** False once the update must continue. */
  mayBePaused(work: Work): boolean {
    return work.canary !== undefined && !this.#promoted.has(work);
  }

  /** How many instances of the goal's version must start. */
  wantedOf({ work, count }: NonNullable<Goal>): number {
    return this.mayBePaused(work) ? Math.min(count, work.canary?.count ?? count) : count;
  }

  promoted(work: Work): void {
    this.#promoted.add(work);
  }

  whyUndecided(): string | null {
    const isDue = [...this.#health].some(
      ([work, { sinceMs }]) => this.mayBePaused(work) && sinceMs < Infinity,
    );
    return isDue ? "canaries wait for their promotion" : null;
  }

  sample(): void {
    for (const work of this.#health.keys()) this.update(work);
  }

  /** Call it when an instance of the version has changed. */
  update(work: Work): void {
    const [view, seconds] = [this.#view, work.canary?.promoteAfterSeconds];
    if (seconds === undefined || !this.mayBePaused(work)) return;
    const goal = view.changes.goalsSince(view.nowMs, work).at(-1);
    const { length } = view.servingOf(work).filter((task) => task.work === work);
    const atMs = goal?.work === work && length >= this.wantedOf(goal) ? view.nowMs : Infinity;
    const old = this.#health.get(work) ?? { firstMs: atMs, sinceMs: atMs };
    const isUnseen = view.changes.isTouchedSince(view.nowMs - DELAY_MS, "failover", "reboot");
    const sinceMs = atMs === Infinity || isUnseen ? atMs : Math.min(atMs, old.sinceMs);
    this.#health.set(work, { firstMs: Math.min(atMs, old.firstMs), sinceMs });
    if (view.nowMs < sinceMs + seconds * 1_000 + DELAY_MS) return;
    view.note("canaries are promoted by time");
    this.promoted(work);
  }

  /** Sees the state before the event. */
  observe(event: Event): void {
    if (event.kind !== "TaskLaunched" && event.kind !== "TaskKillRequested") return;
    const [view, work] = [this.#view, this.#view.workOf(event.taskId)];
    const paused = work && this.#pausedVersionOf(work);
    if (paused?.canary === undefined) return;
    const details = () => ({ taskId: event.taskId, paused });
    const staying = view.tasksOf(paused).filter((task) => task.work === work && this.#isStaying(task));
    if (event.kind === "TaskLaunched" && work === paused) {
      view.note("a canary starts");
      check(staying.length < paused.canary.count, "more instances start than the canaries", details);
    } else if (event.kind === "TaskKillRequested" && staying.some(({ id }) => id === event.taskId)) {
      // A scale-down can stop an instance before the next sample.
      view.healthyVersions.update(paused);
      const stable = view.healthyVersions.of(paused);
      const isNeeded = stable?.work === work && staying.length <= (stable?.count ?? 0);
      check(!isNeeded, "an old instance stops before the promotion", details);
    }
  }

  #isStaying({ id, kill, preempted, agentId }: SeenTask): boolean {
    const { hasMaintenance } = this.#view.agent(agentId) ?? {};
    return (
      kill === null && preempted === undefined && this.#view.drainOf(id) === undefined && !hasMaintenance
    );
  }

  /** The version of the service whose update is certainly paused. */
  #pausedVersionOf(service: Work): Work | undefined {
    const [goal, ...others] = this.#view.changes.goalsSince(this.#view.nowMs, service);
    return goal && others.length === 0 && this.isPaused(goal.work) ? goal.work : undefined;
  }

  /** True while the update must not continue. */
  isPaused(work: Work): boolean {
    const { changes, healthyVersions, nowMs } = this.#view;
    if (work.canary === undefined || healthyVersions.fallbackOf(work) === undefined) return false;
    const isRequested = changes
      .goalsSince(0, work)
      .some((goal) => goal?.work === work && goal.action !== undefined);
    const { firstMs = Infinity } = this.#health.get(work) ?? {};
    const isDue = nowMs >= firstMs + (work.canary.promoteAfterSeconds ?? Infinity) * 1_000;
    return !isRequested && !isDue;
  }
}
