// The read replica: a worker thread of the master that follows its log. It takes large list responses and operator
// events off the main thread, and serves history queries. read-replica.ts starts it.
import { setImmediate as immediately, setTimeout as pause } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import type { ListRequest, OwnMasterInfo } from "../../api/types.ts";
import { shareExplanations } from "../../explain/queue/explained-once.ts";
import {
  ChangeTracker,
  type HistoryReader,
  type HistoryRequest,
  type HistoryResponse,
  handleHistoryRequest,
  LogFollower,
  readsPast,
} from "../../history/index.ts";
import { assert } from "../../kernel/assert.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { ClusterState } from "../../state/model.ts";
import { entriesBefore, stateBefore } from "../log-tools/log-dir.ts";
import { createLogger } from "../logging/pino-logger.ts";
import type { EventStreamHandler } from "./event-handler.ts";
import type { ListHandler } from "./list-handler.ts";
import { LogHistory } from "./log-history.ts";
import { historyQueryHelpers } from "./query-helpers.ts";
import type { FromThread, PostMessage, ReplicaThreadData, ToThread } from "./read-replica.ts";
import { ABANDONED, type QueryControl, SlowQueries } from "./slow-queries.ts";

/**
 * New entries are fetched for each query, and at least this often, because the master retains them only briefly.
 * Milliseconds.
 */
const FETCH_MS = 1_000;
/** The interval between change notifications while there are watchers. Milliseconds. */
const NOTIFY_MS = 100;
/** The fetch interval while an operator is subscribed to events. Milliseconds. */
const EVENT_FETCH_MS = 20;
/** How long the indexing of old entries may delay a query that does not need them. Milliseconds. */
const TURN_MS = 3_000;
/** How long a list request waits for the replica to catch up before it falls back to the main thread. Milliseconds. */
const LIST_TIMEOUT_MS = 1_000;
const LIST_POLL_MS = 10;
/** The number of responses cached per state. Bounded, because search queries are rarely repeated. */
const CACHED_RESPONSES_MAX = 100;
/** The log directory may change while the state is read from it, so the read is retried. */
const STATE_READ_ATTEMPTS_MAX = 5;
const STATE_READ_RETRY_MS = 200;

assert(parentPort !== null, "this module must run in a worker thread");
const port = parentPort;
const { dataDirectory, logging } = workerData as ReplicaThreadData;
const logger: Logger = await createLogger(logging);

type Page = Extract<ToThread, { kind: "entries" }>;
const pendingFetches: ((page: Page) => void)[] = [];
let currentFetch: Promise<void> | null = null;
let resolveReady: (follower: LogFollower) => void = () => undefined;
const ready = new Promise<LogFollower>((resolve) => {
  resolveReady = resolve;
});
let history: Promise<LogHistory> | null = null;
let slowQueries: SlowQueries | null = null;
let lists: Promise<ListHandler> | null = null;
let eventStreams: EventStreamHandler | null = null;
/** The ids of the requests that subscribe to operator events. */
const subscriberIds = new Set<number>();
let eventTimer: NodeJS.Timeout | undefined;

/** Queries that a client still waits for. Dragging the time slider or typing a search abandons many. */
const activeQueries = new Set<number>();
/** Serializes the queries about past states. */
let historyQueue: Promise<unknown> = Promise.resolve();

/** Whether a client has loaded the marks of the time slider, and may therefore drag it. */
let hasTimeSlider = false;
let isFollowed = false;
let responseCache = { index: 0, responses: new Map<string, Promise<HistoryResponse>>() };

port.on("message", (message: ToThread) => {
  if (message.kind === "entries") pendingFetches.shift()?.(message);
  else if (message.kind === "list") void list(message);
  else if (message.kind === "unsubscribe") unsubscribe(message.id);
  else if (message.kind === "cancel") activeQueries.delete(message.id);
  else if (message.kind === "follow") isFollowed = message.isFollowed;
  else if (message.kind === "index") void indexAll(message.id);
  else void reply(message.id, message.query);
});

async function reply(id: number, query: HistoryRequest): Promise<void> {
  activeQueries.add(id);
  const response: HistoryResponse = await runQuery(query, () => activeQueries.has(id)).catch(
    (error: unknown) => {
      logger.error("history.failed", { path: query.path, error });
      return { status: 500, value: "The history could not be read; see the master's log for details" };
    },
  );
  activeQueries.delete(id);
  // The main thread forwards the body unchanged.
  const body = typeof response.value === "string" ? response.value : JSON.stringify(response.value);
  port.postMessage({
    kind: "response",
    id,
    response: { status: response.status, body, ...(response.errorCode && { errorCode: response.errorCode }) },
  } satisfies FromThread);
  hasTimeSlider ||= query.path === "marks" && response.status === 200;
  if (hasTimeSlider) await prepareRecentPast();
}

async function prepareRecentPast(): Promise<void> {
  try {
    await (await history)?.reader.prepareRecentPast(immediately);
  } catch (error) {
    logger.error("history.failed", { path: "marks", error });
  }
}

function openHistory(): Promise<LogHistory> {
  // Store the promise, so that concurrent first queries do not each read the history into the same directory.
  history ??= ready.then((first) => LogHistory.open(dataDirectory, first, { logger }));
  return history;
}

async function indexAll(id: number): Promise<void> {
  await openHistory().then(
    (logHistory) => logHistory.readPast(),
    (error: unknown) => logger.error("history.failed", { error }),
  );
  port.postMessage({ kind: "response", id, response: { status: 200, body: "" } } satisfies FromThread);
}

async function runQuery(query: HistoryRequest, isActive: () => boolean): Promise<HistoryResponse> {
  const logHistory = await openHistory();
  await catchUp();
  if (!readsPast(query)) return isActive() ? await queryCurrentState(logHistory.reader, query) : ABANDONED;
  // A simulation has its own timeout.
  if (query.path === "whatif")
    return await queryPast(logHistory, query, { isWanted: isActive, onProgress: () => undefined });
  slowQueries ??= new SlowQueries(() => logHistory.position);
  return await slowQueries.run(JSON.stringify(query), isActive, (control) =>
    queryPast(logHistory, query, control),
  );
}

async function queryPast(
  logHistory: LogHistory,
  query: HistoryRequest,
  { isWanted, onProgress }: QueryControl,
): Promise<HistoryResponse> {
  const { reader } = logHistory;
  // The first read of the past starts by encoding the state. Yield, so that queries about the present go first.
  await immediately();
  await logHistory.openPast();
  const indexing = logHistory.readPast();
  // The slider draws only what has been indexed.
  if (query.path === "marks") await Promise.race([indexing, pause(TURN_MS, null, { ref: false })]);
  if (query.query.at === undefined)
    return isWanted() ? await queryCurrentState(reader, query, onProgress) : ABANDONED;
  // Yield first, to receive pending cancellations.
  const queued = historyQueue
    .then(() => immediately())
    .then(() =>
      isWanted() ? handleHistoryRequest(reader, query, historyQueryHelpers, onProgress) : ABANDONED,
    );
  historyQueue = Promise.race([
    queued.catch(() => undefined),
    historyQueue.then(() => pause(TURN_MS, null, { ref: false })),
  ]);
  return await queued;
}

/** Every open web UI refetches after a change, so responses are cached for the current state. */
function queryCurrentState(
  historyReader: HistoryReader,
  query: HistoryRequest,
  onProgress?: QueryControl["onProgress"],
): Promise<HistoryResponse> {
  const { index } = historyReader.now();
  if (responseCache.index !== index || responseCache.responses.size >= CACHED_RESPONSES_MAX)
    responseCache = { index, responses: new Map() };
  const key = JSON.stringify(query);
  const run = () => handleHistoryRequest(historyReader, query, historyQueryHelpers, onProgress);
  // Another client may cancel the search that it has started.
  const response = responseCache.responses.get(key)?.catch(run) ?? run();
  responseCache.responses.set(key, response);
  return response;
}

async function list({
  id,
  request,
  subscribe: hasEventStream,
}: Extract<ToThread, { kind: "list" }>): Promise<void> {
  if (hasEventStream) subscriberIds.add(id);
  const follower = await ready;
  lists ??= openLists(follower, request.self);
  const handler = await lists;
  if (await waitForIndex(follower, request.asOf)) handler.enqueue(id, request, () => subscribe(id, request));
  else port.postMessage({ kind: "list", ids: [id], series: null, response: null } satisfies FromThread);
}

function subscribe(id: number, request: ListRequest): void {
  if (!subscriberIds.has(id)) return;
  eventStreams?.subscribe(id, request);
  eventTimer ??= setInterval(() => void (currentFetch ?? catchUp()), EVENT_FETCH_MS);
}

function unsubscribe(id: number): void {
  subscriberIds.delete(id);
  eventStreams?.unsubscribe(id);
  if (subscriberIds.size > 0) return;
  clearInterval(eventTimer);
  eventTimer = undefined;
}

/** Waits until the replica has applied entry `asOf`. A follower may learn of a commit slightly after the leader. */
async function waitForIndex(follower: LogFollower, asOf: number): Promise<boolean> {
  const until = performance.now() + LIST_TIMEOUT_MS;
  for (;;) {
    const left = until - performance.now();
    await Promise.race([catchUp(), pause(left, null, { ref: false })]);
    if (follower.index >= asOf || performance.now() >= until) return follower.index >= asOf;
    await pause(LIST_POLL_MS);
  }
}

async function openLists(follower: LogFollower, own: OwnMasterInfo): Promise<ListHandler> {
  const [{ ListHandler }, { EventStreamHandler }] = await Promise.all([
    import("./list-handler.ts"),
    import("./event-handler.ts"),
  ]);
  const post: PostMessage = (message, transfer = []) => port.postMessage(message, [...transfer]);
  eventStreams = new EventStreamHandler(follower, post);
  return new ListHandler(follower, own, post, logger);
}

function committedFrom(from: number): Promise<Page> {
  port.postMessage({ kind: "read-entries", from } satisfies FromThread);
  return new Promise((resolve) => void pendingFetches.push(resolve));
}

const { commit } = await committedFrom(Number.MAX_SAFE_INTEGER);
const follower = new LogFollower(await readState(commit), commit);
shareExplanations(follower.state);
const changeTracker = new ChangeTracker(follower);
// Loading takes seconds in a large cluster. The backlog from that time must not count against a request's timeout.
await catchUp();
resolveReady(follower);
port.postMessage({ kind: "ready" } satisfies FromThread);
setInterval(() => void catchUp(), FETCH_MS);
setInterval(() => void (isFollowed && postChanges()), NOTIFY_MS);

async function postChanges(): Promise<void> {
  await catchUp();
  const changes = changeTracker.take(performance.now());
  if (changes.touched.length > 0) port.postMessage({ kind: "changes", changes } satisfies FromThread);
}

/** Reads the state after entry `index`. The entry is committed, but may not be on this master's disk yet. */
async function readState(index: number): Promise<ClusterState> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await stateBefore(dataDirectory, index + 1);
    } catch (error) {
      if (attempt === STATE_READ_ATTEMPTS_MAX) throw error;
      await pause(STATE_READ_RETRY_MS);
    }
  }
}

/** Fetches up to the current commit index. Concurrent callers share one fetch. */
async function catchUp(): Promise<void> {
  // A fetch in progress may have read an older commit index.
  await currentFetch;
  currentFetch ??= fetchEntries().finally(() => {
    currentFetch = null;
  });
  await currentFetch;
}

async function fetchEntries(): Promise<void> {
  let end: number | null = null;
  do {
    const { entries, commit } = await committedFrom(follower.index + 1);
    end ??= commit;
    const [first] = entries;
    if (first === undefined) return;
    // The master may have compacted its in-memory log while this thread was loading the state.
    const missed =
      first.index === follower.index + 1 ? [] : await entriesBefore(dataDirectory, follower.index + 1, first);
    for (const entry of [...missed, ...entries]) follower.apply(entry);
    eventStreams?.flush();
    if (follower.isSegmentFull()) await (await history)?.flushSegment(follower);
  } while (follower.index < end);
}
