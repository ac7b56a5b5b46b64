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
import { ABSENT_AGENTS_READ_MAX, SILENT_AGENT_MS, SPREAD_WAIT_MS } from "../limits.ts";
import { roleOf } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { sourcesToAvoid } from "./moves.ts";
import { failedAgentOf } from "./replicas.ts";
import { isSuitable } from "./suitable-agents.ts";

interface Offered extends RankCandidate {
  readonly place: Place;
  readonly role: string;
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
  place(offer: Offer): Attempt;
}

export class SpreadOffers {
  /** The roles with an instance that was left for another agent. Their offers must come again, in case it does not. */
  readonly waitingRoles = new Set<string>();
  readonly #core: Core;
  readonly #loads: Loads;
  /** By role. */
  readonly #offered = new Map<string, Set<string>>();
  /** By the name of the demand. */
  readonly #grants: ReadonlyMap<string, readonly ProspectsGrant[]>;
  readonly #grantedAgents: ReadonlySet<string>;
  #unread = ABSENT_AGENTS_READ_MAX;

  constructor(core: Core, offers: readonly Offered[], loads: Loads, grants: readonly ProspectsGrant[]) {
    this.#grants = Map.groupBy(grants, ({ name }) => name);
    this.#grantedAgents = new Set(grants.map(({ agent_id }) => agent_id.value));
    this.#core = core;
    this.#loads = loads;
    for (const { role, place } of offers)
      this.#offered.getOrInsertComputed(role, () => new Set()).add(place.agentId);
  }

  /** @returns whether an instance was left for an agent that is missing from the batch */
  spread<Offer extends Offered>(request: SpreadRequest<Offer>): boolean {
    const { spec, workload, count, offers, peers } = request;
    if (count === 0 || offers.length === 0) return false;
    const needs = needsOfSpec(spec, this.#core.homeRegion);
    const sources = sourcesToAvoid(this.#core, spec);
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
    const granted = this.#granted(grants, offers, keepsGrants);
    const mayWait = total > 1 || offers.every((offer) => this.#isFilled(offer, needs));
    const candidates: Candidate<Offer>[] = [
      ...offered,
      ...granted,
      ...(mayWait ? this.#absent(spec, total, needs) : []),
    ];
    let awaitsGrant = false;
    const awaited = new Set<string>();
    placeOnBest(candidates, workload, count, (candidate) => {
      if (sources.has(candidate.place.agentId)) return "never";
      if ("offer" in candidate) return request.place(candidate.offer);
      if ("grants" in candidate) {
        if (candidate.grants-- === 0) return "never";
        awaitsGrant = true;
        return "placed";
      }
      if (!fitsInto(needs, candidate.room)) return "never";
      if (peers.check(siteOfPlace(candidate.place)) !== null) return "never";
      candidate.room = without(candidate.room, select(needs, candidate.room).resources);
      awaited.add(candidate.place.agentId);
      return "placed";
    });
    if (awaited.size > 0) this.#wait(spec, awaited);
    return awaitsGrant || awaited.size > 0;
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

  /** Returns up to `total` suitable agents of each zone, so the cost follows the size of the service. */
  #absent(spec: RunSpec, total: number, needs: Needs): readonly Candidate<never>[] {
    const core = this.#core;
    const { namedVolumes, hasMembers } = settingsOf(spec);
    if ((namedVolumes.length > 0 && !hasMembers) || this.#hasWaited(spec)) return [];
    const offered = this.#offered.get(roleOf(spec));
    const found: Candidate<never>[] = [];
    for (const zone of core.agents.zones()) {
      const end = found.length + total;
      for (const agent of zone) {
        const { place, room, hasGpus } = agent;
        if (found.length >= end || this.#unread-- <= 0) break;
        if (offered?.has(place.agentId) || !fitsInto(needs, room) || !isSuitable(core, spec, agent)) continue;
        if (!core.agents.isSilent(place.agentId, core.nowMs))
          found.push({ place: withWindow(core, place), hasGpus, room });
      }
    }
    return found;
  }

  #wait(spec: RunSpec, awaited: Set<string>): void {
    const { id } = spec.definition;
    const { spreadWaits, nowMs } = this.#core;
    spreadWaits.set(id, { untilMs: spreadWaits.get(id)?.untilMs ?? nowMs + SPREAD_WAIT_MS, awaited });
    this.waitingRoles.add(roleOf(spec));
  }

  /** An agent that did not come is not awaited again soon, or each step of a rolling update would wait for it. */
  #hasWaited(spec: RunSpec): boolean {
    const { agents, spreadWaits, nowMs } = this.#core;
    const wait = spreadWaits.get(spec.definition.id);
    if (wait === undefined || nowMs < wait.untilMs) return false;
    for (const agentId of wait.awaited) agents.markSilent(agentId, nowMs + SILENT_AGENT_MS);
    wait.awaited.clear();
    return true;
  }
}
