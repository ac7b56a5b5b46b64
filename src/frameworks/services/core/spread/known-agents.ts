// The agents that could be offered, from the masters' list and from earlier offers. It is only a hint for spreading.

import { zoneOf } from "../../../../placement/rank.ts";
import type { Resources } from "../../../../placement/resources/resources.ts";
import type { Place } from "../../../shared/placement/place.ts";

export interface KnownAgent {
  readonly place: Place;
  /** What was free when the agent was last listed or offered. */
  readonly room: Resources;
  readonly hasGpus: boolean;
}

export class KnownAgents {
  readonly #byZone = new Map<string, Map<string, KnownAgent>>();
  /** Until when an agent is not awaited, because its offer did not come. */
  readonly #silentUntil = new Map<string, number>();
  #allHaveGpus = true;
  #start = 0;

  get allHaveGpus(): boolean {
    return this.#allHaveGpus;
  }

  get counts(): { readonly zones: number; readonly agents: number } {
    const sizes = [...this.#byZone.values()].map(({ size }) => size);
    return { zones: sizes.length, agents: sizes.reduce((sum, size) => sum + size, 0) };
  }

  replace(agents: readonly KnownAgent[], nowMs: number): void {
    this.#byZone.clear();
    this.#allHaveGpus = true;
    for (const agent of agents) this.#set(agent);
    for (const [id, untilMs] of this.#silentUntil) if (untilMs <= nowMs) this.#silentUntil.delete(id);
  }

  onOffer(agent: KnownAgent): void {
    this.#set(agent);
    this.#silentUntil.delete(agent.place.agentId);
  }

  roomOf(place: Place): Resources | undefined {
    return this.#byZone.get(zoneOf(place))?.get(place.agentId)?.room;
  }

  delete(place: Place): void {
    this.#byZone.get(zoneOf(place))?.delete(place.agentId);
  }

  markSilent(agentId: string, untilMs: number): void {
    this.#silentUntil.set(agentId, untilMs);
  }

  isSilent(agentId: string, nowMs: number): boolean {
    return nowMs < (this.#silentUntil.get(agentId) ?? 0);
  }

  /** Takes turns among the zones, so that a short prefix has agents of each. */
  *acrossZones(): Generator<KnownAgent, undefined> {
    const cursors = new Set([...this.#byZone.values()].map((agents) => agents.values()));
    while (cursors.size > 0) {
      for (const cursor of cursors) {
        const { value } = cursor.next();
        if (value === undefined) cursors.delete(cursor);
        else yield value;
      }
    }
  }

  /** Returns all agents, from `step` further than the last time, so that ties do not always go to the same ones. */
  rotated(step: number): readonly KnownAgent[] {
    const all = [...this.acrossZones()];
    const start = this.#start % Math.max(1, all.length);
    this.#start = start + step;
    return all.slice(start).concat(all.slice(0, start));
  }

  #set(agent: KnownAgent): void {
    this.#allHaveGpus &&= agent.hasGpus;
    const zone = zoneOf(agent.place);
    const agents = this.#byZone.get(zone) ?? new Map<string, KnownAgent>();
    this.#byZone.set(zone, agents.set(agent.place.agentId, agent));
  }
}
