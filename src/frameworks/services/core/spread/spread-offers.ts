// Spreads queued instances over one batch of offers. Agents that are missing from the batch compete as well: an instance
// that belongs on one of them stays queued for a moment, so that the first offer does not get all replicas. So do the
// agents on which the master preempts for it, or the room that the first victim leaves would.

import type { ProspectsGrant } from "../../../../contract/types.ts";
import { type Loads, packingOf } from "../../../../placement/load.ts";
import type { Needs } from "../../../../placement/needs.ts";
import type { Peers } from "../../../../placement/peers.ts";
import {
  type Attempt,
  placeOnBest,
  type Candidate as RankCandidate,
  type Workload,
} from "../../../../placement/rank.ts";
import { type Resources, without } from "../../../../placement/resources/resources.ts";
import { fitsInto, select } from "../../../../placement/room.ts";
import { DEMAND_NAME_CHARACTERS_MAX } from "../../../sdk/pure.ts";
import type { Place } from "../../../shared/placement/place.ts";
import { siteOfPlace } from "../../../shared/placement/place-of.ts";
import type { RunSpec } from "../../model.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import type { Core } from "../core.ts";
import { withWindow } from "../instances/leaving-agents.ts";
import { SILENT_AGENT_MS, SPREAD_WAIT_MS } from "../limits.ts";
import { roleOf } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import type { AbsentAgents } from "./absent-agents.ts";
import { sourcesToAvoid } from "./moves.ts";
import { failedAgentOf } from "./replicas.ts";

interface Offered extends RankCandidate {
  readonly place: Place;
  readonly launched: readonly unknown[];
}

type Candidate<Offer> = RankCandidate & { readonly place: Place } & (
    | { readonly offer: Offer }
    | { room: Resources }
    | { grants: number }
  );

export interface SpreadRequest<Offer> {
  readonly spec: RunSpec;
  readonly workload: Workload;
  readonly count: number;
  /** The offers that may fit. */
  readonly offers: readonly Offer[];
  /** For the constraints. It grows with each placement. */
  readonly peers: Peers;
  readonly place: (offer: Offer) => Attempt;
}

/** What became of the instances in one ranking. */
interface Plan {
  hasLaunched: boolean;
  awaitsGrant: boolean;
  /** The absent agents that were best for an instance. */
  readonly awaited: Set<string>;
}

export class SpreadOffers {
  /** The roles with an instance that was left for another agent. Their offers must come again, in case it does not. */
  readonly waitingRoles = new Set<string>();
  readonly #core: Core;
  readonly #loads: Loads;
  readonly #absent: AbsentAgents;
  /** By the name of the demand. */
  readonly #grants: ReadonlyMap<string, readonly ProspectsGrant[]>;
  readonly #grantedAgents: ReadonlySet<string>;

  constructor(core: Core, absent: AbsentAgents, loads: Loads, grants: readonly ProspectsGrant[]) {
    this.#grants = Map.groupBy(grants, ({ name }) => name);
    this.#grantedAgents = new Set(grants.map(({ agent_id }) => agent_id.value));
    this.#core = core;
    this.#loads = loads;
    this.#absent = absent;
  }

  /** @returns whether an instance was left for an agent that is missing from the batch */
  spread<Offer extends Offered>(request: SpreadRequest<Offer>): boolean {
    const { spec, workload, count, offers } = request;
    if (count === 0 || offers.length === 0) return false;
    const needs = needsOfSpec(spec, this.#core.homeRegion);
    const failed = failedAgentOf(this.#core, spec);
    const total = count + workload.replicas.length;
    const grants = total > 1 ? this.grantsOf(spec) : [];
    const own = new Set(grants.map(({ agent_id }) => agent_id.value));
    // A launch elsewhere withdraws the youngest grant, which may be the only one in its zone. That is worth it only if it spares
    // victims. Nor do services take each other's grants.
    const keepsGrants = grants.length > 1 && !grants.some(({ may_spare }) => may_spare);
    const offered = offers.flatMap((offer) => {
      const { place, hasGpus } = offer;
      if (own.has(place.agentId)) return { isPreferred: true, place, hasGpus, offer };
      if (own.size > 0 && this.#grantedAgents.has(place.agentId)) return [];
      const isPreferred = !keepsGrants && place.agentId !== failed && !this.#isFilled(offer, needs);
      return { isPreferred, place, hasGpus, offer };
    });
    const present = () => [...offered, ...this.#granted(grants, offers, keepsGrants)];
    const mayWait = total > 1 || offers.every((offer) => this.#isFilled(offer, needs));
    const absent = mayWait ? this.#absentFor(spec, needs, total) : [];
    const plan = absent && this.#place(request, needs, [...present(), ...absent], count);
    if (plan?.awaited.size === 0) return plan.awaitsGrant;
    const overdue = this.#wait(spec, count, plan);
    const rest = overdue === 0 ? undefined : this.#place(request, needs, present(), overdue);
    if (overdue < count) this.waitingRoles.add(roleOf(spec));
    return overdue < count || rest?.awaitsGrant === true;
  }

  #place<Offer>(
    { spec, workload, peers, place }: SpreadRequest<Offer>,
    needs: Needs,
    candidates: readonly Candidate<Offer>[],
    count: number,
  ): Plan {
    const sources = sourcesToAvoid(this.#core, spec);
    const plan: Plan = { hasLaunched: false, awaitsGrant: false, awaited: new Set() };
    placeOnBest(candidates, workload, count, (candidate) => {
      if (sources.has(candidate.place.agentId)) return "never";
      if ("offer" in candidate) {
        const attempt = place(candidate.offer);
        plan.hasLaunched ||= attempt === "placed";
        return attempt;
      }
      if ("grants" in candidate) {
        if (candidate.grants-- === 0) return "never";
        plan.awaitsGrant = true;
        return "placed";
      }
      if (!fitsInto(needs, candidate.room)) return "never";
      if (peers.check(siteOfPlace(candidate.place)) !== null) return "never";
      candidate.room = without(candidate.room, select(needs, candidate.room).resources);
      plan.awaited.add(candidate.place.agentId);
      return "placed";
    });
    return plan;
  }

  grantsOf({ definition: { id } }: RunSpec): readonly ProspectsGrant[] {
    return this.#grants.get(id.slice(0, DEMAND_NAME_CHARACTERS_MAX)) ?? [];
  }

  /** The granted agents whose room is not offered yet. */
  #granted(
    grants: readonly ProspectsGrant[],
    offers: readonly Offered[],
    isPreferred: boolean,
  ): readonly Candidate<never>[] {
    return [...Map.groupBy(grants, ({ agent_id }) => agent_id.value)].flatMap(([agentId, { length }]) => {
      const agent = this.#core.agents.find(agentId);
      if (agent === undefined || offers.some(({ place }) => place.agentId === agentId)) return [];
      return {
        place: withWindow(this.#core, agent.place),
        hasGpus: agent.hasGpus,
        isPreferred,
        grants: length,
      };
    });
  }

  /**
   * Whether the offer gets no further service, because its agent has many tasks. A role at its limit may get
   * one offer at a time, which would otherwise take all the services of a deployment.
   */
  #isFilled({ launched, place }: Offered, needs: Needs): boolean {
    return launched.length > 0 && packingOf(needs) === "service" && this.#loads.hasManyTasks(place.agentId);
  }

  #absentFor(spec: RunSpec, needs: Needs, total: number): readonly Candidate<never>[] | undefined {
    const { namedVolumes, hasMembers } = settingsOf(spec);
    if (namedVolumes.length > 0 && !hasMembers) return [];
    return this.#absent
      .for(spec, needs, total)
      ?.map(({ place, hasGpus, room }) => ({ place: withWindow(this.#core, place), hasGpus, room }));
  }

  /**
   * Returns how many of the queued instances stop waiting. A slow master looks like a silent agent, so the wait starts again with
   * each launch, and then ends for only a few instances. Their number doubles with each further wait. It also starts again if
   * other services launch on the awaited agents, because the allocator serves the role with the largest share last.
   */
  #wait({ definition: { id } }: RunSpec, count: number, plan: Plan | undefined): number {
    const { agents, spreadWaits, nowMs } = this.#core;
    const last = plan?.hasLaunched ? undefined : spreadWaits.get(id);
    if (last !== undefined && nowMs < last.sinceMs + SPREAD_WAIT_MS) return 0;
    const isBusy = last && plan?.awaited.values().some((each) => agents.hasLaunchedAfter(each, last.sinceMs));
    const wait = isBusy ? undefined : last;
    const overdue = Math.min(count, wait?.instances ?? 0);
    // An agent that did not come is not awaited again soon, or each step of a rolling update would wait for it.
    if (overdue === count)
      for (const each of plan?.awaited ?? []) agents.markSilent(each, nowMs + SILENT_AGENT_MS);
    else spreadWaits.set(id, { sinceMs: nowMs, instances: 2 * (wait?.instances ?? 1) });
    return overdue;
  }
}
