// The last healthy version of each service, as its user can tell: the latest one that ran all of its instances.
import { type Goal, idOf, minimumOf, type UserObject, type Work } from "../../actors/users/objects.ts";
import type { Seen } from "./seen.ts";

type View = Seen & { readonly canaries: Record<"isPaused" | "mayBePaused", (work: Work) => boolean> };

/** After this time, the framework has certainly seen that the instances are healthy. */
const PROOF_MS = 5_000;

interface HealthyVersion {
  readonly work: Work;
  isProved: boolean;
  /** During updates. */
  crashes: number;
  /** Since when all of its instances have run without a break. */
  sinceMs: number;
  /** The latest goal, and how many of that goal's instances this version stands in for. */
  goal: NonNullable<Goal>;
  count: number;
}

export class HealthyVersions {
  readonly #view: View;
  /** By the service's id. */
  readonly #versions = new Map<string, HealthyVersion>();

  constructor(view: View) {
    this.#view = view;
  }

  /** Undefined while the framework may take either of two versions for the last healthy one. */
  of(service: UserObject): Readonly<HealthyVersion> | undefined {
    const version = this.#versions.get(idOf(service));
    return version?.isProved ? version : undefined;
  }

  /** The old version that must keep the service at its minimum during an update, and that minimum. */
  fallbackOf(service: UserObject): { readonly work: Work; readonly minimum: number } | undefined {
    const version = this.of(service);
    // The new version may have changed the data.
    if (version === undefined || version.work === version.goal.work || service.hasVolume) return undefined;
    return { work: version.work, minimum: Math.min(version.count, minimumOf(version.goal)) };
  }

  crashed(work: Work): void {
    const version = this.#versions.get(idOf(work));
    if (version?.work === work && version.goal.work !== work) version.crashes++;
  }

  hasFailedAgain(service: UserObject): boolean {
    return (this.of(service)?.crashes ?? 0) > 1;
  }

  /** A version whose last instance was stopped does not start again. */
  retired(work: Work): void {
    const version = this.#versions.get(idOf(work));
    if (version?.work === work) this.#versions.delete(idOf(work));
  }

  sample(): void {
    for (const { work } of this.#versions.values()) this.update(work);
  }

  /** Call it when an instance or the goal of the service has changed. */
  update(service: UserObject): void {
    const goal = this.#view.changes.goalsSince(this.#view.nowMs, service).at(-1);
    if (goal == null) this.#versions.delete(idOf(service));
    else this.#follow(goal);
  }

  #follow(goal: NonNullable<Goal>): void {
    const [view, { work, count }] = [this.#view, goal];
    const own = view.servingOf(work).filter((task) => task.work === work).length;
    const isComplete = own >= count && !view.canaries.isPaused(work);
    if (isComplete && this.#versions.get(idOf(work))?.work !== work)
      this.#versions.set(idOf(work), { work, isProved: false, crashes: 0, sinceMs: view.nowMs, goal, count });
    const version = this.#versions.get(idOf(work));
    if (version === undefined) return;
    // An update that also raises the count adds only new instances.
    const isScaled = version.goal.work === work && version.goal.count !== count;
    version.count = isScaled ? count : Math.min(version.count, count);
    version.goal = goal;
    const isUnseen = view.changes.isTouchedSince(view.nowMs - PROOF_MS, "failover", "reboot", "faults");
    if (!isComplete || isUnseen || view.canaries.mayBePaused(work)) version.sinceMs = view.nowMs;
    version.isProved ||= view.nowMs >= version.sinceMs + PROOF_MS;
    if (version.work !== work && minimumOf(goal) === 0) this.retired(version.work);
  }
}
