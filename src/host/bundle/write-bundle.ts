// Writes a support bundle: an export of a redacted copy of a log. The entries keep their indexes, terms and times.
import { arch, release, type } from "node:os";
import { applyEntry, decodeLogEntry, stateFromSnapshot } from "../../debugger/index.ts";
import type { LogEntry } from "../../log/index.ts";
import { DEFAULT_LOG_LIMITS } from "../../log/limits.ts";
import { encodeEntry } from "../../state/codec.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { digest } from "../../state/snapshot.ts";
import { entriesOf, exportEntries } from "../log-tools/export-slice.ts";
import { entriesFrom, oldestKnownState, stateBefore } from "../log-tools/log-dir.ts";
import { nodeHash } from "../node/hash.ts";
import { buildVersion } from "../version.ts";
import { redactEvent, redactState } from "./redaction/cluster.ts";
import { type Hide, newPlaceholders } from "./redaction/placeholders.ts";
import { type BundleReport, redactDoctor } from "./report.ts";

export interface BundleRequest extends Partial<Pick<BundleReport, "doctor" | "processes">> {
  readonly dataDirectory: string;
  readonly file: string;
  /** Entry indexes. If entries between them are missing, the bundle starts after the gap. */
  readonly first: number;
  readonly last: number;
  readonly signal?: AbortSignal;
  onProgress?(done: number, total: number): void;
}

/** Leaves no file behind on failure. */
export async function writeBundle(request: BundleRequest): Promise<BundleReport> {
  const { dataDirectory, file, signal } = request;
  const { first, last, digested } = await survey(request);
  const hide = newPlaceholders();
  const snapshot = first === 1 ? undefined : redactState(await stateBefore(dataDirectory, first), hide);
  const state = stateFromSnapshot(snapshot);
  if (!state.ok) throw new Error(state.error.message);
  const slice = { dataDirectory, first, last, state: snapshot ?? null };
  const redact = entryRedactor(state.value, digested, hide);
  async function* entries(): AsyncGenerator<LogEntry> {
    for await (const entry of entriesOf(dataDirectory, slice)) {
      signal?.throwIfAborted();
      yield redact(entry);
      request.onProgress?.(entry.index - first + 1, last - first + 1);
    }
  }
  const report = () => reportOf({ ...request, first, last }, state.value, hide);
  await exportEntries(file, slice, entries(), () => JSON.stringify(report(), null, 2), signal);
  return report();
}

/** Finds the part of the range that replays without a gap, and the entries whose state has a recorded digest. */
async function survey({ dataDirectory, first: wanted, last, signal }: BundleRequest) {
  const digested = new Set<number>();
  let [afterGap, next] = [wanted, wanted];
  for await (const entry of entriesFrom(dataDirectory, wanted)) {
    signal?.throwIfAborted();
    if (entry.index > last) break;
    if (entry.index !== next) afterGap = entry.index;
    next = entry.index + 1;
    for (const event of decodeLogEntry(entry)?.events ?? [])
      if (event.kind === "DigestRecorded") digested.add(event.index);
  }
  const first = afterGap === wanted ? wanted : (await oldestKnownState(dataDirectory, afterGap)) + 1;
  if (first >= next) throw new Error("the log has no entries in this range");
  return { first, last: next - 1, digested };
}

/** Applies each redacted entry to `state`. That proves that it replays, and gives the digests that replace the recorded ones. */
function entryRedactor(
  state: ClusterState,
  digested: ReadonlySet<number>,
  hide: Hide,
): (entry: LogEntry) => LogEntry {
  const digests = new Map<number, string>();
  const redact = (event: Event): Event => {
    const redacted = redactEvent(event, hide);
    return redacted.kind === "DigestRecorded"
      ? { ...redacted, digest: digests.get(redacted.index) ?? redacted.digest }
      : redacted;
  };
  return (entry) => {
    const content = decodeLogEntry(entry);
    const redacted = content && { ...content, events: content.events.map(redact) };
    if (redacted !== null) applyEntry(state, redacted);
    if (digested.has(entry.index)) digests.set(entry.index, digest(state, undefined, nodeHash));
    // Raft's own entries have only the names and addresses of the masters.
    const payload = redacted === null ? entry.payload : encodeEntry(redacted, state.format);
    if (payload.length > DEFAULT_LOG_LIMITS.entryBytesMax)
      throw new Error(
        `entry ${entry.index} is too large with its placeholders: exclude it with --from or --to`,
      );
    return { ...entry, payload };
  };
}

function reportOf(
  { first, last, processes, doctor }: BundleRequest,
  state: ClusterState,
  hide: Hide,
): BundleReport {
  const agents = [...state.agents.values()].map(
    ({ spec }) => ({ kind: "agent", name: spec.hostname, version: spec.version }) as const,
  );
  return {
    createdAt: new Date().toISOString(),
    program: { tepui: buildVersion(), node: process.version, system: `${type()} ${release()} ${arch()}` },
    log: { first, last, format: state.format },
    processes: processes ?? agents,
    ...(doctor && { doctor: redactDoctor(doctor, hide) }),
  };
}
