// The agents that could be offered, from the masters' list and from earlier offers. It is only a hint for spreading.

import type { Offer } from "../../../../contract/types.ts";
import { POOL_ATTRIBUTE } from "../../../../kernel/agents/pools.ts";
import { zoneOf } from "../../../../placement/rank.ts";
import type { Resources } from "../../../../placement/resources/resources.ts";
import type { Place } from "../../../shared/placement/place.ts";
import { VACANCY_MS_MAX } from "../limits.ts";

export interface KnownAgent {
  readonly place: Place;
  /** What was free when the agent was last listed or offered. */
  readonly room: Resources;
  readonly hasGpus: boolean;
  /** All of its CPUs and memory. Only the list has them. */
  readonly total?: Resources;
}

export class KnownAgents {
  readonly #byZone = new Map<string, Map<string, KnownAgent>>();
  /** Until when an agent is not awaited, because its offer did not come. */
  readonly #silentUntil = new Map<string, number>();
  /** When an instance was last launched on each agent. */
  readonly #launchedAt = new Map<string, number>();
  /** When each agent of a pool was first seen. */
  readonly #inPools = new Map<string, { readonly agent: KnownAgent; readonly sinceMs: number }>();
  /** From the latest offers: the names for which no pool can get a machine, or null if there is no pool. */
  #withoutMachine: ReadonlySet<string> | null | undefined;
  #allHaveGpus = true;

  get allHaveGpus(): boolean {
    return this.#allHaveGpus;
  }

  replace(agents: readonly KnownAgent[], nowMs: number): void {
    this.#byZone.clear();
    this.#allHaveGpus = true;
    for (const agent of agents) this.#set(agent, nowMs);
    for (const [id, { agent }] of this.#inPools)
      if (this.roomOf(agent.place) === undefined) this.#inPools.delete(id);
    for (const id of this.#launchedAt.keys()) if (this.find(id) === undefined) this.#launchedAt.delete(id);
    for (const [id, untilMs] of this.#silentUntil) if (untilMs <= nowMs) this.#silentUntil.delete(id);
  }

  onOffer(agent: KnownAgent, nowMs: number): void {
    this.#set({ ...this.#byZone.get(zoneOf(agent.place))?.get(agent.place.agentId), ...agent }, nowMs);
    this.#silentUntil.delete(agent.place.agentId);
  }

  onProspects(offers: readonly Offer[]): void {
    const hasPools = offers.some(({ prospects }) => prospects?.has_pools);
    this.#withoutMachine = hasPools
      ? new Set(offers.flatMap(({ prospects }) => prospects?.without_machine ?? []))
      : null;
  }

  /** Whether a pool may get a further machine for the demand of this name. A cluster without agents sends no offers. */
  mayGetMachine(name: string): boolean {
    if (this.#withoutMachine === undefined) return this.#byZone.size === 0;
    return this.#withoutMachine?.has(name) === false;
  }

  newInPools(nowMs: number): readonly KnownAgent[] {
    return [...this.#inPools.values()].flatMap(({ agent, sinceMs }) =>
      nowMs - sinceMs < VACANCY_MS_MAX ? agent : [],
    );
  }

  find(agentId: string): KnownAgent | undefined {
    return this.#byZone
      .values()
      .find((agents) => agents.has(agentId))
      ?.get(agentId);
  }

  roomOf(place: Place): Resources | undefined {
    return this.#byZone.get(zoneOf(place))?.get(place.agentId)?.room;
  }

  delete(place: Place): void {
    this.#byZone.get(zoneOf(place))?.delete(place.agentId);
  }

  onLaunch(agentId: string, nowMs: number): void {
    this.#launchedAt.set(agentId, nowMs);
  }

  hasLaunchedAfter(agentId: string, ms: number): boolean {
    return (this.#launchedAt.get(agentId) ?? ms) > ms;
  }

  markSilent(agentId: string, untilMs: number): void {
    this.#silentUntil.set(agentId, untilMs);
  }

  isSilent(agentId: string, nowMs: number): boolean {
    return nowMs < (this.#silentUntil.get(agentId) ?? 0);
  }

  *zones(): Generator<MapIterator<KnownAgent>> {
    for (const agents of this.#byZone.values()) yield agents.values();
  }

  #set(agent: KnownAgent, nowMs: number): void {
    if (agent.place.attributes?.some(({ name }) => name === POOL_ATTRIBUTE))
      this.#inPools.getOrInsert(agent.place.agentId, { agent, sinceMs: nowMs });
    this.#allHaveGpus &&= agent.hasGpus;
    const zone = zoneOf(agent.place);
    const agents = this.#byZone.get(zone) ?? new Map<string, KnownAgent>();
    this.#byZone.set(zone, agents.set(agent.place.agentId, agent));
  }
}
