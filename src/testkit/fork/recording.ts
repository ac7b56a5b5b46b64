// Reads what a fork needs from a recorded log: the state at one moment, and the entries around it.

import type { IndexedEntry } from "../../debugger/session/debug-log.ts";
import type { LogPosition } from "../../host/log-position/parse.ts";
import { type Located, locate } from "../../host/log-source/locate.ts";
import { type LogSource, withLogSource } from "../../host/log-source/open.ts";
import { decodeLogEntry, entriesFrom, stateBefore } from "../../host/log-tools/log-dir.ts";
import { votersBefore } from "../../host/log-tools/membership.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { completeLaunches } from "./launches-in-flight.ts";
import { FORK_ENTRIES_MAX, LAUNCH_IN_FLIGHT_MS_MAX } from "./limits.ts";
import { prepareState } from "./prepare-state.ts";
import { readableStatus } from "./recorded-messages.ts";

export type Position = LogPosition | string | number | Date;

export interface Recording {
  readonly path: string;
  readonly index: number;
  /** The entry and its time, with the day and the zone. */
  readonly description: string;
  /** After `prepareState`. */
  readonly state: ClusterState;
  /** The voting masters. Empty if the log does not record them. */
  readonly voters: readonly string[];
  readonly earlier: readonly Entry[];
  readonly later: readonly Entry[];
}

/** These say nothing about the tasks that ran. The first two make up most of a log's size. */
const IGNORED: ReadonlySet<Event["kind"]> = new Set(["StoreChanged", "OffersMade", "TaskRefused"]);

/** @throws Error if the source is unreadable, or does not have the position */
export function readRecording(path: string, at: Position | undefined): Promise<Recording> {
  return withLogSource(path, (source) => read(source, at), { isCached: false });
}

async function read(source: LogSource, at: Position | undefined): Promise<Recording> {
  const { path, dataDirectory } = source;
  const requested = await locateInside(source, at);
  const state = await stateBefore(dataDirectory, requested.index + 1);
  if (state.clusterId === null) throw new Error(`the cluster does not exist yet at ${requested.description}`);
  const { earlier, later, next } = await entriesAround(dataDirectory, requested.index, state.time);
  const applied = completeLaunches(state, next);
  const index = next[applied - 1]?.index ?? requested.index;
  const moved = applied === 0 ? "" : `, moved to entry ${index} to include launches that had begun`;
  prepareState(state, Math.max(0, requested.wall - state.wall));
  const recording = {
    path,
    index,
    description: `${requested.description}${moved}`,
    state,
    voters: await votersBefore(dataDirectory, index + 1),
    earlier: [...earlier, ...later.slice(0, applied)],
    later: later.slice(applied),
  };
  // The frameworks that subscribed later keep their ids, so a new one must not get the same.
  for (const { event } of laterEvents(recording))
    if (event.kind === "FrameworkSubscribed" && event.minted) state.minted.frameworks += 1;
  return recording;
}

/** `next` has the first of the later entries, with all their events. @param time the cluster time of entry `index` */
async function entriesAround(dataDirectory: string, index: number, time: number) {
  const [earlier, later, next]: [Entry[], Entry[], IndexedEntry[]] = [[], [], []];
  for await (const entry of entriesFrom(dataDirectory, Math.max(0, index - FORK_ENTRIES_MAX))) {
    if (entry.index > index + FORK_ENTRIES_MAX) break;
    const content = decodeLogEntry(entry);
    if (content === null) continue;
    const events = content.events.filter(({ kind }) => !IGNORED.has(kind)).map(readable);
    (entry.index > index ? later : earlier).push({ ...content, events });
    if (entry.index > index && content.time <= time + LAUNCH_IN_FLIGHT_MS_MAX)
      next.push({ index: entry.index, content });
  }
  return { earlier, later, next };
}

function readable(event: Event): Event {
  if (event.kind !== "TaskStatusUpdated") return event;
  return { ...event, status: readableStatus({ ...event, id: event.taskId }, event.status) };
}

async function locateInside(source: LogSource, at: Position | undefined): Promise<Located> {
  const refuse = async (reason: string): Promise<never> => {
    const [first, last] = [await locate(source, "first"), await locate(source, "last")];
    throw new Error(
      `${reason}\n${source.path} can be forked from ${first.description} to ${last.description}`,
    );
  };
  const located = await locate(source, at instanceof Date ? at.toISOString() : at).catch((error: unknown) =>
    refuse(errorMessage(error)),
  );
  return located.outside === null ? located : await refuse(located.outside);
}

/** `afterMs` counts from the moment of the fork. */
export function* laterEvents({ state, later }: Recording): Generator<{ event: Event; afterMs: number }> {
  for (const { time, events } of later)
    for (const event of events) yield { event, afterMs: time - state.time };
}

/** An election disconnects every agent and framework, although they are still running. */
export function wasUp({ leader }: ClusterState, connection: { kind: string; since?: number }): boolean {
  const { kind, since } = connection;
  return kind === "connected" || (kind === "disconnected" && since === leader?.electedAt);
}
