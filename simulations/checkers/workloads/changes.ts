// What users and operators have done, and when. Checkers use it to tell a consequence from a bug.
import { type Goal, idOf, type UserObject } from "../../actors/users/objects.ts";

interface Period {
  readonly goal: Goal;
  /** When the goal was certainly no longer in effect. */
  endMs: number;
}

export class Changes {
  readonly #nowMs: () => number;
  readonly #touchedMs = new Map<string, number>();
  /** By the object's id, oldest first. */
  readonly #periods = new Map<string, readonly Period[]>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** @param subject an object's id, the role of Kubernetes, "operator", "rebalance", "reboot", "failover" or "faults" */
  touch(subject: string): void {
    this.#touchedMs.set(subject, this.#nowMs());
  }

  isTouchedSince(ms: number, ...subjects: readonly string[]): boolean {
    return subjects.some((subject) => (this.#touchedMs.get(subject) ?? -Infinity) >= ms);
  }

  /** The goal may be in effect from now on. */
  requested(object: UserObject, goal: Goal): void {
    const periods = this.#periods.get(idOf(object)) ?? [];
    if (periods.at(-1)?.goal === goal) return;
    this.#periods.set(idOf(object), [...periods, { goal, endMs: Infinity }]);
    this.touch(idOf(object));
  }

  /** Only this goal is in effect. */
  settled(object: UserObject, goal: Goal): void {
    this.requested(object, goal);
    for (const period of this.#periods.get(idOf(object))?.slice(0, -1) ?? [])
      period.endMs = Math.min(period.endMs, this.#nowMs());
  }

  /** The goals that may have been in effect at some time since then. */
  goalsSince(ms: number, object: UserObject): readonly Goal[] {
    return (this.#periods.get(idOf(object)) ?? []).filter(({ endMs }) => endMs > ms).map(({ goal }) => goal);
  }
}
