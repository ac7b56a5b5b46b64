// The room and the quota that a task will find once the tasks that it replaces have stopped. They come from the scheduling
// pass' own accounts, so that the check counts grants, holds and guarantees as the launch will meet them.

import { ConstraintCache, contains, type Resources, scalarOf, without } from "../../allocator/index.ts";
import { restartGroupOf } from "../../kernel/declarations/restart-group.ts";
import { type AgentId, asWallMillis, type Millis } from "../../kernel/ids.ts";
import { WORK_PER_CYCLE_MAX } from "../../placement/constraints/limits.ts";
import { unreserved } from "../../placement/resources/resources.ts";
import { checkRoom, type RoomNeeds, usableBy } from "../../placement/room.ts";
import type { ClusterState, Framework, Task } from "../model.ts";
import { DemandFit } from "../scheduling/demand/fit.ts";
import { Holds } from "../scheduling/holds/holds.ts";
import { PASS_WORK_MAX } from "../scheduling/limits.ts";
import type { Demand } from "../scheduling/model.ts";
import { Claimant } from "../scheduling/shares/claimant.ts";
import { Ledger } from "../scheduling/shares/ledger.ts";
import { Shares } from "../scheduling/shares/shares.ts";
import { toWaiting, waitingDemands } from "../scheduling/shares/waiting.ts";
import type { Withheld } from "../scheduling/shares/withheld.ts";
import { Search, type SearchOptions } from "../scheduling/victims/search.ts";
import type { AdmissionRefusal, QuotaRefusal } from "./refusals.ts";
import { type Launch, resourcesOf } from "./tasks.ts";

export class RoomAfterStop {
  readonly #shares: Shares;
  readonly #claimant: Claimant;
  /** Lazy, because it orders the whole queue, and most replacements stay on their agent. */
  readonly #withheld: () => Withheld;
  readonly #fit: DemandFit;
  readonly #searchOptions: SearchOptions;
  readonly #released: Resources;
  /** The agents on which a restart hold will cover the task, so that it passes the holds of the queue. */
  readonly #isKeptOn: (agentId: AgentId) => boolean;

  constructor(state: ClusterState, wall: Millis, framework: Framework, whole: Demand, launch: Launch) {
    const { replaced = [] } = launch;
    const now = (state.time + Math.max(0, wall - state.wall)) as Millis;
    const shares = new Shares(new Ledger(state));
    const cache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
    // If the budgets can do without the old tasks, the new ones are not essential either.
    const demand = {
      ...whole,
      preemptible: replaced.length > 0 && shares.ledger.budgetsOf(framework.id).allows(replaced),
    };
    const isKept =
      releaseRestartHolds(shares.ledger, launch) || replaced.some((task) => getsRestartHold(state, task));
    this.#shares = shares;
    this.#released = release(shares, replaced);
    const grows = replaced.length > 0 && !contains(unreserved(this.#released), demand.resources);
    this.#isKeptOn = (id) => isKept && (!grows || replaced.some(({ agentId }) => agentId === id));
    const waiting = toWaiting(state, framework.id, demand, [], now);
    const context = { now, wall: asWallMillis(wall) };
    let withheld: Withheld | undefined;
    this.#withheld = () => {
      withheld ??= new Holds(shares, context, cache, [...waitingDemands(state, now)]).accessOf(
        waiting,
      ).withheld;
      return withheld;
    };
    this.#searchOptions = { cache, heldOn: [], mayPreempt: waiting.mayPreempt, now };
    this.#fit = new DemandFit(state, framework, demand, cache, now);
    // A reservation counts against the quota whether or not a task uses it.
    const resources = without(demand.resources, unreserved(this.#released.filter(({ meta }) => meta !== "")));
    this.#claimant = new Claimant(
      shares,
      framework,
      { ...demand, resources },
      { withheld: isKept ? undefined : this.#withheld() },
    );
  }

  /** Other roles' guarantees refuse only a task that grows. */
  checkQuota(): QuotaRefusal | null {
    const { debts, demand } = this.#claimant;
    for (const { cause, scope, resource: name, millis } of debts) {
      const needed = scalarOf(demand.resources, name);
      if (cause === "limit" || needed > scalarOf(this.#released, name))
        return {
          kind: cause,
          role: scope?.role ?? demand.role,
          name,
          needed,
          available: Math.max(0, needed - millis),
        };
    }
    return null;
  }

  /** Returns an agent on which the task's guarantee lets it preempt enough. It changes the accounts, so call it last. */
  reclaim(demand: Demand): AgentId | undefined {
    const { framework, rights } = this.#claimant;
    if (!rights.isGuaranteed || !this.#searchOptions.mayPreempt) return undefined;
    const search = new Search(this.#shares, framework, demand, this.#searchOptions);
    search.restrict(this.#withheld());
    return search.placeWithVictims(1, 0, PASS_WORK_MAX)[0]?.agentId;
  }

  /** @param promised what else will start on the agent, and is in no account yet */
  check(agentId: AgentId, needs: RoomNeeds, promised: Resources): AdmissionRefusal | null {
    const { acceptedRoles: _, ...anyRole } = needs;
    const check = (room: Resources) => checkRoom(anyRole, without(usableBy(needs, room), promised));
    const unused = this.#shares.ledger.room(agentId);
    const open = this.#fit.roomOn(agentId, unused);
    if (check(this.#isKeptOn(agentId) ? open : without(open, this.#withheld().on(agentId))) === null)
      return null;
    return check(unused) ?? { kind: check(open) === null ? "held" : "gpu-reserve" };
  }
}

/** Returns the total. What a victim frees is another task's already. */
function release(shares: Shares, replaced: readonly Task[]): Resources {
  const { ledger } = shares;
  const running = replaced.filter((task) => task.holdsResources && !ledger.victims.has(task));
  for (const tasks of Map.groupBy(running, ({ role, agentId }) => `${role} ${agentId}`).values()) {
    const [[first], resources] = [tasks, resourcesOf(ledger.state, tasks, null)];
    if (first === undefined) continue;
    ledger.release(first.role, first.agentId, resources);
    shares.pin(first.role, resources, -1);
  }
  return resourcesOf(ledger.state, running, null);
}

/** Frees the holds of the launch's own tasks. Returns whether there are any. */
function releaseRestartHolds({ restarts }: Ledger, { tasks, replaced = [] }: Launch): boolean {
  const all = [...tasks, ...replaced];
  const own = restarts.all.filter(({ hold }) =>
    all.some(({ frameworkId, id }) => hold.frameworkId === frameworkId && hold.taskIds.includes(id)),
  );
  for (const kept of own) restarts.count(kept, -1);
  return own.length > 0;
}

function getsRestartHold({ preemption }: ClusterState, { frameworkId, wire }: Task): boolean {
  return preemption.statements.get(frameworkId)?.restarts !== undefined && restartGroupOf(wire) !== undefined;
}
