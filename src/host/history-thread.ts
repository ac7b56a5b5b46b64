// The read replica: a worker thread of the master that follows its log. It takes large list responses and operator
// events off the main thread, and serves history queries. read-replica.ts starts it.
import { setImmediate as immediately, setTimeout as pause } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import type { AskedList, OwnFacts } from "../api/types.ts";
import { type Answer, answer, Follower, type Historian, NewsDesk, type Question } from "../history/index.ts";
import { assert } from "../kernel/assert.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { ClusterState } from "../state/model.ts";
import type { FeedDesk } from "./feed-desk.ts";
import type { FromThread, HistoryThreadData, Post, ToThread } from "./history.ts";
import { historyWords } from "./history-words.ts";
import type { ListDesk } from "./list-desk.ts";
import { stateBefore } from "./log-folder.ts";
import { LogHistory } from "./log-history.ts";
import { createTracer } from "./pino-tracer.ts";

/**
 * New entries are fetched for each query, and at least this often, because the master retains them only briefly.
 * Milliseconds.
 */
const FETCH_MS = 1_000;
/** The interval between change notifications while there are watchers. Milliseconds. */
const NEWS_MS = 100;
/** The fetch interval while an operator is subscribed to events. Milliseconds. */
const FEED_MS = 20;
/** How long a history query waits for the old log to be read. Milliseconds. */
const PATIENCE_MS = 15_000;
/** How long a list request waits for the replica to catch up before it falls back to the main thread. Milliseconds. */
const LIST_PATIENCE_MS = 1_000;
const LIST_LOOK_MS = 10;
/** The number of responses cached per state. Bounded, because search queries are rarely repeated. */
const ANSWERS_KEPT_MAX = 100;
/** The log directory may change while the state is read from it, so the read is retried. */
const READS_OF_STATE_MAX = 5;
const READ_AGAIN_MS = 200;
const NOT_READ_YET = { status: 503, value: "The log is still being read; try again shortly" };
const ABANDONED = { status: 503, value: "The query was canceled; try again" };

assert(parentPort !== null, "this module must run in a worker thread");
const port = parentPort;
const { dataDirectory, logging } = workerData as HistoryThreadData;
const tracer: Tracer = await createTracer(logging);

type Page = Extract<ToThread, { kind: "entries" }>;
const pages: ((page: Page) => void)[] = [];
let catching: Promise<void> | null = null;
let isReady: (newest: Follower) => void = () => undefined;
const ready = new Promise<Follower>((resolve) => {
  isReady = resolve;
});
let history: Promise<LogHistory> | null = null;
let lists: Promise<ListDesk> | null = null;
let feeds: FeedDesk | null = null;
/** The ids of the requests that subscribe to operator events. */
const fed = new Set<number>();
let feeding: NodeJS.Timeout | undefined;

/** Queries that a client still waits for. Dragging the time slider or typing a search abandons many. */
const wanted = new Set<number>();
/** Serializes the queries about past states. */
let pastTurn: Promise<unknown> = Promise.resolve();

let isFollowed = false;
let answered = { index: 0, answers: new Map<string, Promise<Answer>>() };

port.on("message", (message: ToThread) => {
  if (message.kind === "entries") pages.shift()?.(message);
  else if (message.kind === "list") void list(message);
  else if (message.kind === "unfeed") unfeed(message.id);
  else if (message.kind === "abandon") wanted.delete(message.id);
  else if (message.kind === "follow") isFollowed = message.isFollowed;
  else void reply(message.id, message.question);
});

async function reply(id: number, question: Question): Promise<void> {
  wanted.add(id);
  const given = await answerTo(question, () => wanted.has(id)).catch((error: unknown) => {
    tracer.error("history.failed", { path: question.path, error });
    return { status: 500, value: "The history could not be read; see the master's log for details" };
  });
  wanted.delete(id);
  // The main thread forwards the body unchanged.
  const body = typeof given.value === "string" ? given.value : JSON.stringify(given.value);
  port.postMessage({ kind: "answer", id, answer: { status: given.status, body } } satisfies FromThread);
}

async function answerTo(question: Question, isWanted: () => boolean): Promise<Answer> {
  const first = await ready;
  // Store the promise, so that concurrent first queries do not each read the history into the same directory.
  history ??= LogHistory.open(dataDirectory, first);
  const { historian, past } = await history;
  await catchUp();
  const isOfPast =
    question.query.at !== undefined || ["events", "marks", "span", "whatif"].includes(question.path);
  const isThere = !isOfPast || (await Promise.race([past, pause(PATIENCE_MS, false, { ref: false })]));
  if (!isThere) return NOT_READ_YET;
  if (question.query.at === undefined) return isWanted() ? await answerNow(historian, question) : ABANDONED;
  // Yield first, to receive pending cancellations.
  const turn = pastTurn
    .then(() => immediately())
    .then(() => (isWanted() ? answer(historian, question, historyWords) : ABANDONED));
  pastTurn = turn.catch(() => undefined);
  return await turn;
}

/** Every open web UI refetches after a change, so responses are cached for the current state. */
function answerNow(historian: Historian, question: Question): Promise<Answer> {
  const { index } = historian.now();
  if (answered.index !== index || answered.answers.size >= ANSWERS_KEPT_MAX)
    answered = { index, answers: new Map() };
  const key = JSON.stringify(question);
  const known = answered.answers.get(key) ?? answer(historian, question, historyWords);
  answered.answers.set(key, known);
  return known;
}

async function list({ id, asked, isFed }: Extract<ToThread, { kind: "list" }>): Promise<void> {
  if (isFed) fed.add(id);
  const newest = await ready;
  lists ??= openLists(newest, asked.own);
  const desk = await lists;
  if (await hasTaken(newest, asked.asOf)) desk.ask(id, asked, () => feed(id, asked));
  else port.postMessage({ kind: "list", ids: [id], series: null, answer: null } satisfies FromThread);
}

function feed(id: number, asked: AskedList): void {
  if (!fed.has(id)) return;
  feeds?.open(id, asked);
  feeding ??= setInterval(() => void (catching ?? catchUp()), FEED_MS);
}

function unfeed(id: number): void {
  fed.delete(id);
  feeds?.close(id);
  if (fed.size > 0) return;
  clearInterval(feeding);
  feeding = undefined;
}

/** Waits until the replica has applied entry `asOf`. A follower may learn of a commit slightly after the leader. */
async function hasTaken(newest: Follower, asOf: number): Promise<boolean> {
  const until = performance.now() + LIST_PATIENCE_MS;
  for (;;) {
    const left = until - performance.now();
    await Promise.race([catchUp(), pause(left, null, { ref: false })]);
    if (newest.index >= asOf || performance.now() >= until) return newest.index >= asOf;
    await pause(LIST_LOOK_MS);
  }
}

async function openLists(newest: Follower, own: OwnFacts): Promise<ListDesk> {
  const [{ ListDesk }, { FeedDesk }] = await Promise.all([
    import("./list-desk.ts"),
    import("./feed-desk.ts"),
  ]);
  const post: Post = (message, moved = []) => port.postMessage(message, moved);
  feeds = new FeedDesk(newest, post);
  return new ListDesk(newest, own, post, tracer);
}

function committedFrom(from: number): Promise<Page> {
  port.postMessage({ kind: "want", from } satisfies FromThread);
  return new Promise((resolve) => void pages.push(resolve));
}

const { commit } = await committedFrom(Number.MAX_SAFE_INTEGER);
const newest = new Follower(await readState(commit), commit);
isReady(newest);
port.postMessage({ kind: "ready" } satisfies FromThread);
setInterval(() => void catchUp(), FETCH_MS);
const newsDesk = new NewsDesk(newest);
setInterval(() => void (isFollowed && tellNews()), NEWS_MS);

async function tellNews(): Promise<void> {
  await catchUp();
  const news = newsDesk.take(performance.now());
  if (news.touched.length > 0) port.postMessage({ kind: "news", news } satisfies FromThread);
}

/** Reads the state after entry `index`. The entry is committed, but may not be on this master's disk yet. */
async function readState(index: number): Promise<ClusterState> {
  for (let reads = 1; ; reads++) {
    try {
      return await stateBefore(dataDirectory, index + 1);
    } catch (error) {
      if (reads === READS_OF_STATE_MAX) throw error;
      await pause(READ_AGAIN_MS);
    }
  }
}

/** Fetches up to the current commit index. Concurrent callers share one fetch. */
async function catchUp(): Promise<void> {
  // A fetch in progress may have read an older commit index.
  await catching;
  catching ??= fetchNews().finally(() => {
    catching = null;
  });
  await catching;
}

async function fetchNews(): Promise<void> {
  let end: number | null = null;
  do {
    const { entries, commit } = await committedFrom(newest.index + 1);
    end ??= commit;
    if (entries.length === 0) return;
    for (const entry of entries) {
      if (entry.index !== newest.index + 1)
        throw new Error(`entries before ${entry.index} are no longer available`);
      newest.take(entry);
    }
    feeds?.release();
    if (newest.isLong()) await (await history)?.shelve(newest);
  } while (newest.index < end);
}
