// Counts what the leader's scheduling passes and allocator runs do.

import { vi } from "vitest";
import { LeaderTerm } from "../../../../src/master/leader/leader-term.ts";
import type { Command } from "../../../../src/state/commands.ts";
import type { Decision } from "../../../../src/state/decide.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import { Turn } from "../../../../src/state/scheduling/turn.ts";

export interface Decided {
  readonly kind: Command["kind"];
  readonly events: number;
  readonly turns: number;
  /** The agents that it has looked up, or passed in a loop. */
  readonly agents: number;
}

type Decide = (state: ClusterState, command: Command, context: unknown) => Decision;

/** Returns the passes and the allocator runs during the action. */
export async function recordDecisions(action: () => Promise<unknown>): Promise<readonly Decided[]> {
  const term = LeaderTerm.prototype as unknown as { decide: Decide };
  const { decide } = term;
  const turns = vi.spyOn(Turn, "take");
  const all: Decided[] = [];
  term.decide = function (state, command, context) {
    const { kind } = command;
    if (kind !== "preempt" && kind !== "allocate") return decide.call(this, state, command, context);
    const read = new Set<unknown>();
    Object.setPrototypeOf(state.allocator.agents, recordingMap(read));
    const decision = decide.call(this, state, command, context);
    Object.setPrototypeOf(state.allocator.agents, Map.prototype);
    all.push({
      kind,
      events: decision.kind === "accepted" ? decision.events.length : 0,
      turns: turns.mock.calls.length,
      agents: read.size,
    });
    turns.mockClear();
    return decision;
  };
  await action().finally(() => {
    term.decide = decide;
    turns.mockRestore();
  });
  return all;
}

/** A prototype for the map of the agents. It records at the state itself, so that no code can read an agent unnoticed. */
function recordingMap(read: Set<unknown>): object {
  type Agents = Map<unknown, unknown>;
  const entriesOf = (map: Agents): IteratorObject<[unknown, unknown]> =>
    Map.prototype.entries.call(map).filter(([id]) => read.add(id));
  const methods = {
    get(this: Agents, id: unknown) {
      read.add(id);
      return Map.prototype.get.call(this, id);
    },
    keys(this: Agents) {
      return entriesOf(this).map(([id]) => id);
    },
    values(this: Agents) {
      return entriesOf(this).map(([, agent]) => agent);
    },
    entries(this: Agents) {
      return entriesOf(this);
    },
    [Symbol.iterator](this: Agents) {
      return entriesOf(this);
    },
  };
  return Object.setPrototypeOf(methods, Map.prototype);
}
