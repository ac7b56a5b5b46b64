// Checks CheckQuorum: a leader that cannot reach a majority steps down, even if it never learns of its successor.
import type { RaftStatus } from "../../../src/raft/index.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("deposed-leaders");

export class DeposedLeaders {
  readonly #since = new Map<string, number>();
  readonly #ticksMax: number;

  /** @param ticksMax how long a leader may remain after its successor was elected */
  constructor(ticksMax: number) {
    this.#ticksMax = ticksMax;
  }

  /** @param members the status of every running member */
  observe(tick: number, members: readonly RaftStatus[]): void {
    const leaders = members.filter(({ role }) => role === "leader");
    const newest = Math.max(...leaders.map(({ term }) => term));
    const deposed = leaders.filter(({ term }) => term < newest);
    const names = new Set<string>(deposed.map(({ self }) => self));
    for (const name of [...this.#since.keys()]) if (!names.has(name)) this.#since.delete(name);
    for (const { self, term } of deposed) {
      const since = this.#since.get(self) ?? tick;
      this.#since.set(self, since);
      check(tick - since <= this.#ticksMax, "a deposed leader does not step down", () => ({
        self,
        term,
        newest,
        ticks: tick - since,
      }));
    }
  }
}
