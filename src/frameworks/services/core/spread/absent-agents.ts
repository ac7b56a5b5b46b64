// Finds the agents that have room for a run spec but are missing from one batch of offers.

import type { Needs } from "../../../../placement/needs.ts";
import type { Resources } from "../../../../placement/resources/resources.ts";
import { fitsInto } from "../../../../placement/room.ts";
import type { Place } from "../../../shared/placement/place.ts";
import type { RunSpec } from "../../model.ts";
import type { Core } from "../core.ts";
import { UNSUITABLE_AGENTS_READ_MAX } from "../limits.ts";
import { roleOf } from "../run-spec.ts";
import type { KnownAgent } from "./known-agents.ts";
import { isSuitable } from "./suitable-agents.ts";

/** The agents of a zone that one role lacks. They are read on demand, and once for all run specs of the role. */
interface Zone {
  readonly read: KnownAgent[];
  readonly unread: Iterator<KnownAgent, undefined>;
}

export class AbsentAgents {
  readonly #core: Core;
  readonly #mayFit: (room: Resources) => boolean;
  /** Both by role. */
  readonly #offered = new Map<string, Set<string>>();
  readonly #zones = new Map<string, readonly Zone[]>();
  #unsuitable = 0;

  /** @param mayFit false for a room that fits none of the queued run specs */
  constructor(
    core: Core,
    offers: readonly { readonly role: string; readonly place: Place }[],
    mayFit: (room: Resources) => boolean,
  ) {
    this.#core = core;
    this.#mayFit = mayFit;
    for (const { role, place } of offers)
      this.#offered.getOrInsertComputed(role, () => new Set()).add(place.agentId);
  }

  /**
   * Returns an agent for each of `total` instances, from the zones in turn, so the cost follows the size of the service.
   * Undefined means that the batch has used up its reads, and so says nothing about the other agents.
   */
  for(spec: RunSpec, needs: Needs, total: number): readonly KnownAgent[] | undefined {
    if (this.#unsuitable >= UNSUITABLE_AGENTS_READ_MAX) return undefined;
    const found: KnownAgent[] = [];
    let zones = this.#zonesOf(roleOf(spec)).map((zone) => this.#suitableIn(zone, spec, needs));
    while (found.length < total && zones.length > 0)
      zones = zones.filter((zone) => {
        const agent = zone.next().value;
        if (agent !== undefined) found.push(agent);
        return agent !== undefined;
      });
    return found;
  }

  #zonesOf(role: string): readonly Zone[] {
    const { agents, nowMs } = this.#core;
    const offered = this.#offered.get(role);
    const isAbsent = ({ place: { agentId }, room }: KnownAgent) =>
      !offered?.has(agentId) && this.#mayFit(room) && !agents.isSilent(agentId, nowMs);
    return this.#zones.getOrInsertComputed(role, () =>
      Array.from(agents.zones(), (zone) => ({ read: [], unread: zone.filter(isAbsent) })),
    );
  }

  *#suitableIn({ read, unread }: Zone, spec: RunSpec, needs: Needs): Generator<KnownAgent, undefined> {
    for (let at = 0; ; at++) {
      const agent = read[at] ?? unread.next().value;
      if (agent === undefined) return;
      read[at] = agent;
      if (fitsInto(needs, agent.room) && isSuitable(this.#core, spec, agent)) yield agent;
      else this.#unsuitable++;
    }
  }
}
