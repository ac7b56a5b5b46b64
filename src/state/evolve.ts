// The only code that changes the cluster state. It applies one event at a time by mutation, and works on both the plain
// state and the debugger's Immer drafts. It makes no decisions and reads no settings.

import { assert } from "../kernel/assert.ts";
import type { Millis, WallMillis } from "../kernel/ids.ts";
import { advanceLedger } from "./accounting/hours.ts";
import { EVENT_KINDS } from "./event-kinds/index.ts";
import type { Event, TaskLaunched } from "./events.ts";
import { recordOperatorAction } from "./evolve/audit-log.ts";
import { allocateEqualLaunches, equalLaunchesAt } from "./evolve/equal-launches.ts";
import { addTask } from "./evolve/tasks.ts";
import { agentOf, frameworkOf } from "./lookups.ts";
import type { ClusterState } from "./model.ts";
import { creationTime } from "./restore/model.ts";

/**
 * Applies an event that was decided on this state or read from the log.
 * @param time the entry's cluster time; never earlier than the previous entry's
 * @param wall the entry's wall-clock time; defaults to `time` for simulated histories
 * @throws InvariantError if the event does not fit the state, which means a bug or a corrupt log
 */
export function evolve(state: ClusterState, event: Event, time: Millis, wall: Millis = time): void {
  advance(state, time, wall);
  const reduce = EVENT_KINDS[event.kind].evolve as (
    state: ClusterState,
    event: Event,
    wall: WallMillis,
  ) => void;
  reduce(state, event, state.wall);
  if (event.askedBy !== undefined) recordOperatorAction(state, event, event.askedBy);
}

/** Between equal launches, the allocator is ahead of the tasks: it changes entirely with the first launch. */
export interface EventObserver {
  before(event: Event): void;
  after(event: Event): void;
}

/** Gives the same state as `evolve` for each event, but allocates the resources of equal launches together. */
export function evolveAll(
  state: ClusterState,
  events: readonly Event[],
  time: Millis,
  wall: Millis,
  observer: EventObserver,
): void {
  for (let at = 0; at < events.length;) {
    const launches = equalLaunchesAt(state, events, at);
    if (launches === null) {
      const event = events[at] as Event;
      observer.before(event);
      evolve(state, event, time, wall);
      observer.after(event);
    } else evolveLaunches(state, launches, time, wall, observer);
    at += launches?.length ?? 1;
  }
}

function evolveLaunches(
  state: ClusterState,
  launches: readonly TaskLaunched[],
  time: Millis,
  wall: Millis,
  observer: EventObserver,
): void {
  const first = launches[0] as TaskLaunched;
  const framework = frameworkOf(state, first.frameworkId);
  const agent = agentOf(state, first.agentId);
  for (const launch of launches) {
    observer.before(launch);
    advance(state, time, wall);
    if (launch === first) allocateEqualLaunches(state, first, launches.length);
    addTask(state, framework, agent, launch, creationTime(state, agent, state.wall));
    observer.after(launch);
  }
}

function advance(state: ClusterState, time: Millis, wall: Millis): void {
  assert(time >= state.time, "time goes backwards", { time, before: state.time });
  if (state.ledger !== undefined) advanceLedger(state, state.ledger, time, wall);
  state.time = time;
  state.wall = wall as WallMillis;
  state.eventCount += 1;
}
