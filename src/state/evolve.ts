// The only code that changes the cluster state. It applies one event at a time by mutation, and works on both the plain
// state and the debugger's Immer drafts. It makes no decisions and reads no settings.
import { assert } from "../kernel/assert.ts";
import type { Millis, WallMillis } from "../kernel/ids.ts";
import { EVENT_KINDS } from "./event-kinds/index.ts";
import type { Event } from "./events.ts";
import { recordOperatorAction } from "./evolve/audit-log.ts";
import type { ClusterState } from "./model.ts";

/**
 * Applies an event that was decided on this state or read from the log.
 * @param time the entry's cluster time; never earlier than the previous entry's
 * @param wall the entry's wall-clock time; defaults to `time` for simulated histories
 * @throws InvariantError if the event does not fit the state, which means a bug or a corrupt log
 */
export function evolve(state: ClusterState, event: Event, time: Millis, wall: Millis = time): void {
  assert(time >= state.time, "time goes backwards", { time, before: state.time });
  state.time = time;
  state.wall = wall as WallMillis;
  state.eventCount += 1;
  const reduce = EVENT_KINDS[event.kind].evolve as (
    state: ClusterState,
    event: Event,
    wall: WallMillis,
  ) => void;
  reduce(state, event, state.wall);
  if (event.askedBy !== undefined) recordOperatorAction(state, event, event.askedBy);
}
