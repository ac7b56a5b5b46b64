// Finds the agents that have room for a size of task without reading all of them. A search of all agents leaves a list for its
// size. The list may name too many agents, and each use removes those. It never names too few, as long as `add` is called
// whenever an agent's room grows.
import type { AgentEntry, AllocatorState } from "../../../allocator/index.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { INDEXED_SIZES_MAX } from "../limits.ts";

type Agents = AllocatorState["agents"];

export class AgentIndex {
  /** See `Ledger.mayHaveTimedTasks`. Null if there are too many tasks to read, and undefined until the first use. */
  withTimedTasks: Set<AgentId> | null | undefined;
  readonly #bySize = new Map<string, Set<AgentId>>();
  /** The agents on which the last ledger has withheld room, which the next one may not withhold. */
  readonly #withheld = new Set<AgentId>();

  add(agentId: AgentId): void {
    for (const listed of this.#bySize.values()) listed.add(agentId);
  }

  onWithheld(agentId: AgentId): void {
    this.#withheld.add(agentId);
  }

  /** Call it before each decision that uses the index. */
  renew(): void {
    if (this.#bySize.size > INDEXED_SIZES_MAX) this.#bySize.clear();
    for (const agentId of this.#withheld) this.add(agentId);
    this.#withheld.clear();
  }

  has(size: string): boolean {
    return this.#bySize.has(size);
  }

  /** @param hasRoom must mean the same in all calls for the size */
  *find(
    agents: Agents,
    size: string,
    hasRoom: (agentId: AgentId, agent: AgentEntry) => boolean,
  ): Generator<readonly [AgentId, AgentEntry]> {
    const listed = this.#bySize.get(size);
    if (listed !== undefined) {
      for (const agentId of listed) {
        const agent = agents.get(agentId);
        if (agent !== undefined && hasRoom(agentId, agent)) yield [agentId, agent];
        else listed.delete(agentId);
      }
      return;
    }
    const found = new Set<AgentId>();
    for (const [agentId, agent] of agents) {
      if (!hasRoom(agentId, agent)) continue;
      found.add(agentId);
      yield [agentId, agent];
    }
    this.#bySize.set(size, found);
  }
}
