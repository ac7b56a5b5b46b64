// The history API's views at the position of `--at`, from the running cluster or from the source of `--log`.
import type { View, ViewPath } from "../../host/history-views.ts";
import {
  describeEntry,
  type LogSpan,
  type ResolvedPosition,
  resolvePosition,
  resolveState,
} from "../../host/log-position/resolve.ts";
import { localTimeZone } from "../../host/node/time-zone.ts";
import type { LogPosition } from "../flags/log-position.ts";
import type { SourceFlags } from "../flags/log-source.ts";
import { printNotice } from "../output/terminal.ts";
import { expectOk, RejectedError } from "./http.ts";
import { clusterTarget, queryLeader, StillLoadingError } from "./masters.ts";
import { openRecording } from "./recording.ts";

type Query = Readonly<Record<string, string>>;

interface HistoryFlags extends SourceFlags {
  readonly master: readonly string[];
  /** Seconds. */
  readonly timeout?: number;
  readonly namespace?: string;
}

export interface HistoryClient {
  readonly isRecording: boolean;
  /** The `at` parameter that `get` adds. Empty for the latest state. */
  readonly atQuery: Query;
  /** The wall time with which deadlines are compared; 0 for the time of the selected entry. */
  readonly now: number;
  /** Where the log ends, if `--at` is later. The views then show that state. */
  readonly endsEarlier: string | null;
  /** @throws RejectedError or AccessDeniedError */
  get<Path extends ViewPath>(view: Path, query?: Query): Promise<View<Path>>;
  /** For optional details. Does not wait for a leader, and returns undefined if the request fails. */
  tryGet<Path extends ViewPath>(view: Path, query?: Query): Promise<View<Path> | undefined>;
  /** Converts a period to the parameters `from` and `at`, and tells the user if it is outside the log. */
  period(since: LogPosition | undefined, until: LogPosition | undefined): Promise<Query>;
}

interface Backend extends Record<"get" | "tryGet", (view: string, query?: Query) => Promise<unknown>> {
  readonly isRecording: boolean;
  span(): Promise<LogSpan>;
}

const LEADER_TIMEOUT_SECONDS_DEFAULT = 10;

/** Notices about the position go to standard error. @throws Error if the log does not reach back to `--at` */
export async function withHistory<Value>(
  flags: HistoryFlags,
  use: (history: HistoryClient) => Promise<Value>,
): Promise<Value> {
  const { log, at, namespace } = flags;
  if (log === undefined) return await use(await createClient(clusterBackend(flags), at));
  const { span, query, close } = await openRecording(log);
  const get = async (path: string, parameters: Query = {}): Promise<unknown> => {
    const { status, value } = await query({ path, query: parameters });
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return JSON.parse(expectOk({ url: log, status, text }));
  };
  const tryGet = (path: string, parameters?: Query) =>
    get(path, parameters).catch((error: unknown) => {
      if (!(error instanceof RejectedError)) throw error;
    });
  try {
    if (at === undefined) printNotice(`the log ends at ${describeEntry(span.last, span.zone)}`);
    const history = await createClient({ isRecording: true, get, tryGet, span: async () => span }, at);
    if (namespace !== undefined) await warnIfUnknown(history, namespace);
    return await use(history);
  } finally {
    await close();
  }
}

async function warnIfUnknown(history: HistoryClient, namespace: string): Promise<void> {
  const { names } = await history.get("namespaces");
  if (!names.includes(namespace)) printNotice(`the log has no namespace ${namespace} at this position`);
}

function clusterBackend({ master, timeout = LEADER_TIMEOUT_SECONDS_DEFAULT }: HistoryFlags): Backend {
  const get = (view: string, query: Query = {}, seconds = timeout) =>
    withProgress(() =>
      queryLeader(
        `/tepui/v1/history/${view}?${new URLSearchParams(query)}`,
        clusterTarget({ master, timeout: seconds }),
      ),
    );
  return {
    isRecording: false,
    get,
    tryGet: (view, query) => get(view, query, 0).catch(() => undefined),
    async span() {
      const { first, last } = (await get("span")) as View<"span">;
      const now = Date.now();
      return {
        first: { index: first.index - 1, wall: first.time },
        // The leader knows that nothing has happened since its last entry.
        last: { index: last.index, wall: Math.max(last.time, now) },
        now,
        zone: localTimeZone(),
      };
    },
  };
}

/** The leader holds each request for a few seconds, so the loop needs no delay. */
async function withProgress(query: () => Promise<unknown>): Promise<unknown> {
  for (;;) {
    try {
      return await query();
    } catch (error) {
      if (!(error instanceof StillLoadingError)) throw error;
      printNotice(error.message);
    }
  }
}

async function createClient(backend: Backend, at: LogPosition | undefined): Promise<HistoryClient> {
  const { isRecording } = backend;
  const selected =
    at === undefined
      ? { atQuery: {}, now: isRecording ? 0 : Date.now(), endsEarlier: null }
      : select(at, await backend.span());
  return {
    ...selected,
    isRecording,
    get: (view, query) => backend.get(view, { ...selected.atQuery, ...query }) as Promise<View<typeof view>>,
    tryGet: (view, query) =>
      backend.tryGet(view, { ...selected.atQuery, ...query }) as Promise<View<typeof view>>,
    async period(since, until) {
      if ((since ?? until) === undefined) return {};
      const span = await backend.span();
      const from = since && resolvePosition(since, span);
      const to = until && resolvePosition(until, span, from?.point.kind === "wall" ? from.point.ms : 0);
      for (const each of [from, to]) if (each?.notice) printNotice(each.notice);
      if (from && to && isLater(from.point, to.point)) throw new Error("the period ends before it starts");
      return { ...(from && { from: toParameter(from.point) }), ...(to && { at: toParameter(to.point) }) };
    },
  };
}

function select(at: LogPosition, span: LogSpan): Pick<HistoryClient, "atQuery" | "now" | "endsEarlier"> {
  const { first, last, zone } = span;
  const { point, place, notice } = resolveState(at, span);
  if (notice !== "") printNotice(notice);
  // The views do not have the state before the first entry.
  if (point.kind === "index")
    return { atQuery: { at: `${Math.max(point.index, first.index + 1)}` }, now: 0, endsEarlier: null };
  if (place === "inside") return { atQuery: { at: toParameter(point) }, now: point.ms, endsEarlier: null };
  return { atQuery: { at: `${last.index}` }, now: last.wall, endsEarlier: describeEntry(last, zone) };
}

function isLater(a: ResolvedPosition["point"], b: ResolvedPosition["point"]): boolean {
  return a.kind === "index" ? b.kind === "index" && a.index > b.index : b.kind === "wall" && a.ms > b.ms;
}

function toParameter(point: ResolvedPosition["point"]): string {
  return point.kind === "index" ? `${point.index}` : new Date(point.ms).toISOString();
}
