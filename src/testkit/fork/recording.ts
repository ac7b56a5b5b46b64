// Reads what a fork needs from a recorded log: the state at one moment, and the entries around it.
import type { LogPosition } from "../../host/log-position/parse.ts";
import { type Located, locate } from "../../host/log-source/locate.ts";
import { type LogSource, withLogSource } from "../../host/log-source/open.ts";
import { decodeLogEntry, entriesFrom, stateBefore } from "../../host/log-tools/log-dir.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { FORK_ENTRIES_MAX } from "./limits.ts";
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
  const { index, wall, description } = await locateInside(source, at);
  const state = await stateBefore(dataDirectory, index + 1);
  if (state.clusterId === null) throw new Error(`the cluster does not exist yet at ${description}`);
  prepareState(state, Math.max(0, wall - state.wall));
  const [earlier, later]: [Entry[], Entry[]] = [[], []];
  for await (const entry of entriesFrom(dataDirectory, Math.max(0, index - FORK_ENTRIES_MAX))) {
    if (entry.index > index + FORK_ENTRIES_MAX) break;
    const content = decodeLogEntry(entry);
    if (content === null) continue;
    const events = content.events.filter(({ kind }) => !IGNORED.has(kind)).map(readable);
    (entry.index > index ? later : earlier).push({ ...content, events });
  }
  const recording = { path, index, description, state, earlier, later };
  // The frameworks that subscribed later keep their ids, so a new one must not get the same.
  for (const { event } of laterEvents(recording))
    if (event.kind === "FrameworkSubscribed" && event.minted) state.minted.frameworks += 1;
  return recording;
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
