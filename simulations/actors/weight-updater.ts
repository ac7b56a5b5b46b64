// An operator that updates role weights and quotas through any master that considers itself leader. The final check
// verifies that each role has its last acknowledged weight, or one that may have been applied later.
import { asId, type RoleName } from "../../src/kernel/ids.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { between, pick } from "../../src/kernel/random.ts";
import type { ClusterState } from "../../src/state/model.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";
import { type Check, createCheck } from "../checkers/check.ts";

const check: Check = createCheck("weights");
/** The frameworks' roles, one parent role and some unused roles. */
const ROLES = ["eng/ads", "batch", "eng", "eng/web", "ops/night"];
/** In thousandths. */
const WEIGHTS = [500, 1_000, 1_000, 2_500, 9_000];
/** CPU limits in thousandths. Often empty, so that tasks keep launching. */
const LIMITS: readonly (readonly number[])[] = [[], [], [2_000], [6_000]];

export interface WeightUpdaterOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly masters: readonly MasterMachine[];
  /** Mean interval between calls. */
  readonly everyMs: number;
}

interface WeightUpdate {
  readonly role: RoleName;
  readonly weightMillis: number;
  readonly at: number;
  /** When it was acknowledged; null if it was rejected or the outcome is unknown. */
  doneAt: number | null;
  isRejected: boolean;
}

export class WeightUpdater {
  readonly #options: WeightUpdaterOptions;
  readonly #life: Incarnation = { name: "reweigher", alive: true };
  readonly #updates: WeightUpdate[] = [];

  constructor(options: WeightUpdaterOptions) {
    this.#options = options;
  }

  start(): void {
    const { loop, random, everyMs } = this.#options;
    loop.schedule(between(random, 1, 2 * everyMs) * 1_000, this.#life, () => {
      this.#updateWeight();
      if (between(random, 0, 3) === 0) this.#updateQuota();
      this.start();
    });
  }

  stop(): void {
    this.#life.alive = false;
  }

  /** @param state the state after convergence */
  check(state: ClusterState): void {
    for (const role of ROLES.map((name) => asId<RoleName>(name))) {
      const updates = this.#updates.filter((candidate) => candidate.role === role && !candidate.isRejected);
      const newest = Math.max(-1, ...updates.filter(({ doneAt }) => doneAt !== null).map(({ at }) => at));
      const possible = updates.filter(({ doneAt }) => doneAt === null || doneAt >= newest);
      const weightMillis = state.weights.get(role);
      const isUnset = weightMillis === undefined && newest < 0;
      const isPossible = possible.some((candidate) => candidate.weightMillis === weightMillis);
      check(isUnset || isPossible, "a role's weight differs from the last update", () => ({
        role,
        weightMillis,
        updates,
      }));
    }
  }

  /** Sets or removes a role's CPU limit. The master rejects limits that conflict within the role hierarchy. */
  #updateQuota(): void {
    const { random, trace, masters } = this.#options;
    const role = asId<RoleName>(pick(random, ROLES));
    const limits = pick(random, LIMITS).map((millis) => ["cpus", millis] as const);
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    const master = leaders.length === 0 ? null : pick(random, leaders).master;
    if (master === null) return;
    trace.line("reweigher", `${role} shall have ${limits.length === 0 ? "no limit" : "at most cpus"}`);
    const quotas = [{ role, quota: { guarantees: [], limits } }];
    void master.submit({ kind: "update-quotas", quotas, force: true });
  }

  #updateWeight(): void {
    const { loop, random, trace, masters } = this.#options;
    const role = asId<RoleName>(pick(random, ROLES));
    const weightMillis = pick(random, WEIGHTS);
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    const master = leaders.length === 0 ? null : pick(random, leaders).master;
    if (master === null) return;
    const update: WeightUpdate = { role, weightMillis, at: loop.now, doneAt: null, isRejected: false };
    this.#updates.push(update);
    trace.line("reweigher", `${role} shall weigh ${weightMillis}`);
    void master.submit({ kind: "update-weights", weights: [{ role, weightMillis }] }).then(({ kind }) => {
      if (kind === "done") update.doneAt = loop.now;
      else update.isRejected = kind !== "unknown";
    });
  }
}
