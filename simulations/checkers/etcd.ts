// Checks what the clients of the etcd adapter observe. Every written value is unique, so a value identifies its write.
import { type Check, createCheck } from "./check.ts";

const checkRevisions: Check = createCheck("etcd-revisions");
const checkWrites: Check = createCheck("etcd-writes");
const checkWatches: Check = createCheck("etcd-watches");

/** A key's value at a revision. Undefined means that the key does not exist. */
export interface Observation {
  readonly key: string;
  readonly revision: number;
  readonly value: string | undefined;
}

/** What all clients together knew at one moment. */
export interface Knowledge {
  readonly revision: number;
  /** The newest observation of each key. */
  readonly latest: ReadonlyMap<string, Observation>;
  readonly restores: number;
}

/** A listing and the events that followed it, across reconnections. */
export interface WatchSession {
  readonly from: number;
  /** The watch has promised all events up to this revision. */
  to: number;
  /** Oldest first. */
  readonly changes: Observation[];
}

interface Write {
  readonly key: string;
  /** The lowest revision at which the value was observed. */
  seenAt: number;
  /** The time from which the value may be deleted, by a client or by its lease. */
  deletableAtMs: number;
}

export class EtcdHistory {
  readonly #nowMs: () => number;
  readonly #writes = new Map<string, Write>();
  /** The versions that successful transactions have replaced. */
  readonly #replaced = new Set<string>();
  readonly #observations: Observation[] = [];
  readonly #sessions: WatchSession[] = [];
  #latest = new Map<string, Observation>();
  /** The backup of each restore. */
  readonly #backups: Knowledge[] = [];
  #revision = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Must be called before each request, and before a backup is copied. */
  knowledge(): Knowledge {
    return { revision: this.#revision, latest: new Map(this.#latest), restores: this.#backups.length };
  }

  /** Writes that were acknowledged after the backup may be lost. Revisions must still not go back. */
  restored(backup: Knowledge): void {
    this.#backups.push(backup);
    this.#latest = new Map(backup.latest);
  }

  /** Must be called before the request is sent. Returns a new value. */
  putting(key: string, leaseEndsAtMs = Number.POSITIVE_INFINITY): string {
    const value = `value-${this.#writes.size}`;
    this.#writes.set(value, { key, seenAt: Number.POSITIVE_INFINITY, deletableAtMs: leaseEndsAtMs });
    return value;
  }

  /** Must be called before the request is sent. */
  deleting(value: string): void {
    const write = this.#writes.get(value);
    if (write !== undefined) write.deletableAtMs = 0;
  }

  /** @param modRevision the transaction's condition; 0 if it created the key */
  written(before: Knowledge, observation: Observation, modRevision: number): void {
    const details = () => ({ ...observation, modRevision, known: before.revision });
    const version = `${observation.key} ${modRevision}`;
    checkRevisions(
      observation.revision > before.revision,
      "a write has a revision that was used before",
      details,
    );
    checkWrites(
      modRevision === 0 || !this.#replaced.has(version),
      "two writes replaced one version",
      details,
    );
    this.#replaced.add(version);
    this.read(before, observation);
  }

  /** For a read of the current revision. */
  read(before: Knowledge, observation: Observation): void {
    const { key, revision } = observation;
    checkRevisions(revision >= before.revision, "the revision went back", () => ({
      revision,
      known: before.revision,
    }));
    const backups = this.#backups.slice(before.restores);
    const known = [before, ...backups].map(({ latest }) => latest.get(key));
    const isCurrent = known.some((each) => this.#canFollow(each, observation));
    checkWrites(isCurrent, "a write was lost, or a read was stale", () => ({ observation, known }));
    this.observed(observation);
    // A response from before a restore can arrive after it.
    if (backups.length === 0 && revision > (this.#latest.get(key)?.revision ?? 0))
      this.#latest.set(key, observation);
  }

  /** For a read of any revision. */
  observed(observation: Observation): void {
    const { key, revision, value } = observation;
    this.#observations.push(observation);
    this.#revision = Math.max(this.#revision, revision);
    if (value === undefined) return;
    const write = this.#writes.get(value);
    checkWrites(write?.key === key, "a key has a value that nobody wrote to it", () => ({ observation }));
    write.seenAt = Math.min(write.seenAt, revision);
  }

  watching(revision: number, listing: readonly Observation[]): WatchSession {
    const session = { from: revision, to: revision, changes: [...listing] };
    this.#sessions.push(session);
    return session;
  }

  /** @param previous the value that the event has replaced */
  watched(session: WatchSession, event: Observation, previous: string | undefined): void {
    const details = () => ({ event, previous, after: session.to });
    checkWatches(event.revision > session.to, "a watch repeated or reordered an event", details);
    checkWatches(valueAt(session, event.key, session.to) === previous, "a watch missed an event", details);
    session.changes.push(event);
    session.to = event.revision;
    this.observed(event);
  }

  /** Compares every watch with everything that any client observed in its interval. */
  checkWatches(): void {
    for (const session of this.#sessions)
      for (const observation of this.#observations) {
        const { key, revision, value } = observation;
        if (revision < session.from || revision > session.to) continue;
        const watched = valueAt(session, key, revision);
        checkWatches(watched === value, "a watch disagrees with a response", () => ({
          observation,
          watched,
        }));
      }
  }

  #canFollow(known: Observation | undefined, { key, value }: Observation): boolean {
    if (known === undefined || known.value === value) return true;
    const isNewer = (write: Write | undefined): boolean =>
      write?.key === key && write.seenAt > known.revision;
    if (value !== undefined) return isNewer(this.#writes.get(value));
    return [...this.#writes].some(
      ([each, write]) => (each === known.value || isNewer(write)) && write.deletableAtMs <= this.#nowMs(),
    );
  }
}

function valueAt({ changes }: WatchSession, key: string, revision: number): string | undefined {
  return changes.findLast((each) => each.key === key && each.revision <= revision)?.value;
}
