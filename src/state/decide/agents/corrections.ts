// Splits the corrections for a registering agent (tasks to run or kill, lost executors) over several entries if they do
// not fit in one. The first part goes in the registration entry, and the rest follows before any other command. If
// leadership is lost midway, the agent registers with the next leader, which recomputes them.
import type { AgentId } from "../../../kernel/ids.ts";
import { maxPackedBytes } from "../../codec/packed-size.ts";
import type { CorrectAgent } from "../../commands.ts";
import type { AgentCorrections, Event } from "../../events.ts";
import { CORRECTIONS_BYTES_MAX, TASKS_AT_ONCE_MAX } from "../../limits.ts";
import type { ClusterState } from "../../model.ts";
import { type Accepted, accepted, dropped, partiallyAccepted } from "../decision.ts";

export interface SplitCorrections {
  readonly first: AgentCorrections;
  /** Null if everything fits in `first`. */
  readonly rest: AgentCorrections | null;
}

/** Takes as much as fits in one entry, but at least one item. */
export function splitCorrections({ lostExecutors, corrections }: AgentCorrections): SplitCorrections {
  const budget = { count: TASKS_AT_ONCE_MAX, bytes: CORRECTIONS_BYTES_MAX };
  const { run, kill, shutdownExecutors, shutdownFrameworks } = corrections;
  const lost = takeWithinBudget(lostExecutors, budget);
  const frameworks = takeWithinBudget(shutdownFrameworks, budget);
  const executors = takeWithinBudget(shutdownExecutors, budget);
  const [runs, kills] = [takeWithinBudget(run, budget), takeWithinBudget(kill, budget)];
  const [first, rest] = [0, 1].map((part) => ({
    lostExecutors: lost[part] ?? [],
    corrections: {
      run: runs[part] ?? [],
      kill: kills[part] ?? [],
      shutdownExecutors: executors[part] ?? [],
      shutdownFrameworks: frameworks[part] ?? [],
    },
  })) as [AgentCorrections, AgentCorrections];
  return { first, rest: isEmpty(rest) ? null : rest };
}

/** Completes the registration, or schedules the remaining corrections. */
export function acceptWithCorrections(
  events: readonly Event[],
  agentId: AgentId,
  connectionId: string,
  rest: AgentCorrections | null,
): Accepted {
  if (rest === null) return accepted(events, { kind: "registered", agentId });
  return partiallyAccepted(events, { kind: "correct-agent", agentId, connectionId, rest });
}

export function decideCorrect(state: ClusterState, { agentId, connectionId, rest }: CorrectAgent): Accepted {
  const connection = state.agents.get(agentId)?.connection;
  if (connection?.kind !== "connected" || connection.connectionId !== connectionId) return dropped();
  const { first, rest: remaining } = splitCorrections(rest);
  return acceptWithCorrections(
    [{ kind: "AgentCorrected", agentId, ...first }],
    agentId,
    connectionId,
    remaining,
  );
}

/** @param budget the remaining budget, updated in place. The entry's first item is taken even if it does not fit. */
function takeWithinBudget<Item>(
  items: readonly Item[],
  budget: { count: number; bytes: number },
): readonly [readonly Item[], readonly Item[]] {
  let taken = 0;
  for (const item of items) {
    if (budget.count <= 0) break;
    const bytes = maxPackedBytes(item);
    if (bytes > budget.bytes && budget.count < TASKS_AT_ONCE_MAX) {
      budget.count = 0;
      break;
    }
    budget.count -= 1;
    budget.bytes -= bytes;
    taken += 1;
  }
  return [items.slice(0, taken), items.slice(taken)];
}

function isEmpty({ lostExecutors, corrections }: AgentCorrections): boolean {
  return [lostExecutors, ...Object.values(corrections)].every(({ length }) => length === 0);
}
