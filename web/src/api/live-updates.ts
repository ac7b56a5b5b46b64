// Subscribes to the master's stream of change notifications (server-sent events). The stream reconnects with backoff, so a leader
// change or a master restart needs no page reload.
import { useSyncExternalStore } from "react";
import { apiFetch } from "./credential.ts";

interface LiveStatus {
  /** "silent": the master hangs or is cut off. "denied": it rejects the user's credentials or permissions. */
  readonly connection: "connecting" | "open" | "silent" | "lost" | "denied";
  /** The leader that this master follows; null while there is none. */
  readonly leader: string | null;
  /** Time of the latest log entry in milliseconds since the epoch; 0 before the first notification. */
  readonly time: number;
}

interface ChangeNotification {
  readonly leader: string | null;
  readonly index?: number;
  readonly time?: number;
  readonly touched?: readonly string[];
}

/** @param changed parts of the cluster state; null for all, after a reconnect */
type ChangeListener = (changed: readonly string[] | null) => void;

/** The master sends a heartbeat every second. */
const SILENT_AFTER_MS = 2_500;
/** A master that is only busy continues the stream, so the page keeps it for longer. */
const HEARTBEAT_TIMEOUT_MS = 12_000;
/** An open stream outlives its credentials, so they are checked this often. */
const ACCESS_CHECK_MS = 30_000;
const STREAM_URL = "/tepui/v1/history/live";
const DATA_FIELD = "data: ";
const BACKOFF_MIN_MS = 500;
const BACKOFF_MAX_MS = 4_000;

const statusListeners = new Set<() => void>();
let onChange: ChangeListener = () => undefined;
let status: LiveStatus = { connection: "connecting", leader: "", time: 0 };
let lastIndex = 0;
let isCheckingAccess = false;
/** Closes the stream. */
let source: AbortController | null = null;
/** The heartbeat timeout while the stream is open, the reconnect delay while it is closed. */
let timer: number | undefined;
let backoffMs = BACKOFF_MIN_MS;

export function startLiveUpdates(listener: ChangeListener): void {
  onChange = listener;
  // Browsers allow few connections per server, so a hidden tab gives up its own.
  const followVisibility = (): void => (document.hidden ? disconnect() : connect());
  document.addEventListener("visibilitychange", followVisibility);
  followVisibility();
  window.setInterval(() => source !== null && void checkAccess(), ACCESS_CHECK_MS);
}

/** A recording never changes, so it has no stream. @param time its end */
export function freezeLiveStatus(time: number): void {
  updateStatus({ connection: "open", time });
}

/** Requests the stream once more, for the status of the response. */
export async function checkAccess(): Promise<void> {
  if (isCheckingAccess || status.connection === "denied") return;
  isCheckingAccess = true;
  const response = await requestStream(AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS)).catch(() => null);
  isCheckingAccess = false;
  response?.body?.cancel().catch(() => undefined);
}

/** EventSource cannot send a token. */
async function requestStream(signal: AbortSignal): Promise<Response> {
  const response = await apiFetch(STREAM_URL, { signal, cache: "no-store" });
  if (response.status === 401 || response.status === 403) {
    disconnect();
    updateStatus({ connection: "denied" });
  }
  return response;
}

export function currentLeader(): string | null {
  return status.leader;
}

/** The latest log index that the stream has reported; 0 if unknown. */
export function latestIndex(): number {
  return lastIndex;
}

export function useLiveStatus(): LiveStatus {
  return useSyncExternalStore(subscribe, () => status);
}

function subscribe(listener: () => void): () => void {
  statusListeners.add(listener);
  return () => statusListeners.delete(listener);
}

function updateStatus(update: Partial<LiveStatus>): void {
  status = { ...status, ...update };
  for (const listener of statusListeners) listener();
}

function connect(): void {
  disconnect();
  if (status.connection === "denied") return;
  source = new AbortController();
  const { signal } = source;
  resetHeartbeatTimeout();
  void readStream(signal)
    .catch(() => undefined)
    .then(() => signal.aborted || reconnectLater("lost"));
}

async function readStream(signal: AbortSignal): Promise<void> {
  const { ok, body } = await requestStream(signal);
  if (!ok || body === null) return;
  // The stream does not replay the changes that happened while it was closed.
  lastIndex = 0;
  backoffMs = BACKOFF_MIN_MS;
  updateStatus({ connection: "open" });
  onChange(null);
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let partialLine = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (partialLine + chunk.value).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines)
      if (line.startsWith(DATA_FIELD)) receive(JSON.parse(line.slice(DATA_FIELD.length)));
  }
}

function receive({ leader, index = lastIndex, time = status.time, touched = [] }: ChangeNotification): void {
  lastIndex = index;
  resetHeartbeatTimeout();
  if (leader !== status.leader || time !== status.time || status.connection === "silent")
    updateStatus({ connection: "open", leader, time });
  if (touched.length > 0) onChange(touched);
}

function resetHeartbeatTimeout(): void {
  window.clearTimeout(timer);
  timer = window.setTimeout(() => {
    updateStatus({ connection: "silent" });
    timer = window.setTimeout(() => reconnectLater("silent"), HEARTBEAT_TIMEOUT_MS - SILENT_AFTER_MS);
  }, SILENT_AFTER_MS);
}

function disconnect(): void {
  window.clearTimeout(timer);
  source?.abort();
  source = null;
}

function reconnectLater(connection: "silent" | "lost"): void {
  disconnect();
  updateStatus({ connection });
  timer = window.setTimeout(connect, backoffMs);
  backoffMs = Math.min(BACKOFF_MAX_MS, backoffMs * 2);
}
