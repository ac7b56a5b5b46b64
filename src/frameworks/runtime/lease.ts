// Leader election through a lease in the store. The leader writes the lease once and never renews it, so an idle group writes nothing.
// Standby processes probe the leader. If a probe fails, a standby writes a challenge key, which a live leader deletes. If the
// challenge times out by the standby's own clock, the standby takes the lease. All of the leader's writes are conditional on the
// lease's version, so deposing a live leader is safe. It is also expensive, because the next leader reads its whole store and
// reconciles all tasks. Under overload that would cause the next takeover, so a challenge lasts longer when responses are slow.

import type { Clock, Timer } from "../../kernel/ports.ts";
import type { KeyStore, StoreChange, StoreWatchEvent } from "../sdk/index.ts";
import {
  CHALLENGE_DELAY_FACTOR,
  CHALLENGE_EXTENSION_MS_MAX,
  CHALLENGE_INTERVAL_MS,
  CHALLENGE_REFUSED_TIMEOUT_MS,
  CHALLENGE_TIMEOUT_MS,
  LEASE_PROBE_INTERVAL_MS,
  RELEASE_TIMEOUT_MS,
  SLOW_PROBE_MEMORY_MS,
  STORE_RETRY_MS,
} from "./limits.ts";
import { encodeRecord, type RecordType, recordType, tryDecode } from "./records/codec.ts";
import { record, string } from "./records/schemas.ts";

export const LEASE_KEY = "lease";
const CHALLENGE_KEY = "lease/doubt";

export type ProbeResult = "alive" | "refused" | "timeout";

/** The value of the lease key. */
interface Holder {
  /** Unique for each term. */
  readonly id: string;
  /** `host:port` of the holder's API. */
  readonly address: string;
}

export const HOLDER: RecordType<Holder> = recordType(record<Holder>({ id: string, address: string }, {}));

export interface LeaseOptions {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly newId: () => string;
  /** `host:port` at which other processes reach this process's API. */
  readonly address: string;
  readonly probe: (address: string) => Promise<ProbeResult>;
  /** @param version the lease key's version, which increases with every term */
  readonly onAcquired: (version: number) => void;
  readonly onLost: () => void;
  readonly onError: (error: unknown) => void;
}

/** The version that a change expects of each key. */
type Versions = Readonly<Record<string, number>>;

interface VersionedValue {
  readonly version: number;
  readonly text: string;
}

const NO_SLOW_PROBE = { tookMs: 0, untilMs: Number.NEGATIVE_INFINITY };

export class Lease {
  readonly #options: LeaseOptions;
  readonly #stopping: AbortController = new AbortController();
  #lease: VersionedValue | undefined;
  #challenge: VersionedValue | undefined;
  #holder: Holder | undefined;
  /** The holder id of this process's latest attempt to acquire the lease. */
  #ownId: string | undefined;
  #isHeld = false;
  #probeTimer: Timer | undefined;
  /** Fires when this process may try to acquire the lease. */
  #acquireTimer: Timer | undefined;
  #nextChallengeAt = 0;
  #lastProbe: ProbeResult | undefined;
  /** The slowest recent probe to which the current holder has responded. */
  #slowProbe = NO_SLOW_PROBE;
  /** After releasing the lease, this process does not acquire it before this time. */
  #notBefore = 0;
  /** Depends on the result of the last probe. */
  #challengeTimeoutMs = CHALLENGE_TIMEOUT_MS;

  constructor(options: LeaseOptions) {
    this.#options = options;
  }

  /** `host:port` of the leader's API. */
  get leader(): string | undefined {
    return this.#holder?.address;
  }

  /** Watches the lease until `stop`. */
  async run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        for await (const event of this.#options.store.watch(LEASE_KEY, undefined, signal))
          this.#onWatchEvent(event);
      } catch (error) {
        if (!signal.aborted) this.#options.onError(error);
      }
      if (!signal.aborted) await this.#wait(STORE_RETRY_MS);
    }
  }

  /** Releases the lease if this process holds it. @param pauseMs head start for the other processes */
  async release(pauseMs: number): Promise<void> {
    const lease = this.#lease;
    if (!this.#isHeld || lease === undefined) return;
    this.#notBefore = this.#options.clock.monotonicMs() + pauseMs;
    this.#lose();
    await this.#change({ expect: { [LEASE_KEY]: lease.version }, delete: [LEASE_KEY, CHALLENGE_KEY] });
  }

  /** Stops watching, and releases the lease if a master is reachable. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#probeTimer?.cancel();
    this.#acquireTimer?.cancel();
    // If the release times out, the other processes take over after a challenge.
    await Promise.race([this.release(0), this.#wait(RELEASE_TIMEOUT_MS)]);
  }

  #onWatchEvent(event: StoreWatchEvent): void {
    const entries = event.kind === "listing" ? event.entries : event.put;
    const isDeleted = (key: string): boolean => event.kind === "listing" || event.deleted.includes(key);
    const { version: before } = this.#lease ?? {};
    if (isDeleted(LEASE_KEY)) this.#lease = undefined;
    if (isDeleted(CHALLENGE_KEY)) this.#challenge = undefined;
    for (const { key, version, value } of entries) {
      if (key === LEASE_KEY) this.#lease = { version, text: value };
      if (key === CHALLENGE_KEY) this.#challenge = { version, text: value };
    }
    const isNew = this.#lease?.version !== before;
    if (isNew) {
      this.#nextChallengeAt = 0;
      this.#slowProbe = NO_SLOW_PROBE;
    }
    // A restore gives the lease a new version. The term's memory is then ahead of the store.
    if (isNew && this.#isHeld) this.#lose();
    this.#evaluate(isNew ? 0 : LEASE_PROBE_INTERVAL_MS);
  }

  /** @param probeDelayMs delay of the next probe, if another process holds the lease */
  #evaluate(probeDelayMs: number): void {
    const lease = this.#lease;
    // An unreadable lease is challenged like that of a dead holder. A live holder clears the challenge.
    const holder = tryDecode(HOLDER, lease?.text);
    const wasHeld = this.#isHeld;
    const isOurs = holder !== undefined && holder.id === this.#ownId;
    if (wasHeld && !isOurs) this.#lose();
    this.#holder = holder;
    this.#acquireTimer?.cancel();
    this.#acquireTimer = undefined;
    if (this.#stopping.signal.aborted) return;
    if (lease === undefined) this.#acquireVacant();
    else if (isOurs) this.#hold(lease);
    else this.#standBy(lease, probeDelayMs);
  }

  #acquireVacant(): void {
    this.#probeTimer?.cancel();
    const delay = this.#notBefore - this.#options.clock.monotonicMs();
    const acquire = (): void => void this.#acquire({ [LEASE_KEY]: 0 });
    if (delay <= 0) acquire();
    else this.#acquireTimer = this.#options.clock.after(delay, acquire);
  }

  #hold(lease: VersionedValue): void {
    this.#probeTimer?.cancel();
    if (!this.#isHeld) {
      this.#isHeld = true;
      this.#options.onAcquired(lease.version);
    }
    if (this.#challenge !== undefined) {
      void this.#change({ expect: { [LEASE_KEY]: lease.version }, delete: [CHALLENGE_KEY] });
    }
  }

  #standBy(lease: VersionedValue, probeDelayMs: number): void {
    const challenge = this.#challenge;
    if (challenge !== undefined)
      this.#awaitChallenge({ [LEASE_KEY]: lease.version, [CHALLENGE_KEY]: challenge.version });
    this.#scheduleProbe(probeDelayMs);
  }

  #awaitChallenge(expect: Versions): void {
    const { clock } = this.#options;
    const timer = clock.after(this.#challengeTimeoutMs, async () => {
      const extensionMs = await this.#extensionMs();
      if (this.#acquireTimer !== timer || this.#stopping.signal.aborted) return;
      this.#acquireTimer = clock.after(extensionMs, () => {
        // A holder that responds again is only slow, and would not have been challenged.
        if (this.#lastProbe === "alive") this.#awaitChallenge(expect);
        else void this.#acquire(expect);
      });
    });
    this.#acquireTimer = timer;
  }

  /** The holder needs up to three round trips to the masters to clear a challenge. A read shows how long one takes now. */
  async #extensionMs(): Promise<number> {
    const { store, clock } = this.#options;
    const startedAt = clock.monotonicMs();
    await store.get(CHALLENGE_KEY).catch(() => undefined);
    const probeMs = this.#lastProbe === "refused" ? 0 : this.#slowProbeMs();
    const delayMs = Math.max(clock.monotonicMs() - startedAt, probeMs);
    return Math.min(CHALLENGE_DELAY_FACTOR * delayMs, CHALLENGE_EXTENSION_MS_MAX);
  }

  #slowProbeMs(): number {
    const { tookMs, untilMs } = this.#slowProbe;
    return this.#options.clock.monotonicMs() < untilMs ? tookMs : 0;
  }

  #scheduleProbe(delayMs: number): void {
    this.#probeTimer?.cancel();
    this.#probeTimer = this.#options.clock.after(delayMs, () => void this.#checkHolder());
  }

  async #checkHolder(): Promise<void> {
    const lease = this.#lease;
    const holder = this.#holder;
    if (lease === undefined || this.#isHeld) return;
    const startedAt = this.#options.clock.monotonicMs();
    const result = await this.#probe(holder);
    if (this.#stopping.signal.aborted || this.#lease !== lease) return;
    const now = this.#options.clock.monotonicMs();
    if (result === "alive" && now - startedAt >= this.#slowProbeMs())
      this.#slowProbe = { tookMs: now - startedAt, untilMs: now + SLOW_PROBE_MEMORY_MS };
    // The port has just closed, so a challenge that the holder cleared earlier no longer shows that it is alive.
    if (result === "refused" && this.#lastProbe !== "refused") this.#nextChallengeAt = 0;
    this.#lastProbe = result;
    const timeoutMs = result === "refused" ? CHALLENGE_REFUSED_TIMEOUT_MS : CHALLENGE_TIMEOUT_MS;
    // A process that dies during a probe first times out and then refuses connections. Shorten the pending challenge.
    const isShorter = timeoutMs < this.#challengeTimeoutMs && this.#challenge !== undefined;
    this.#challengeTimeoutMs = timeoutMs;
    if (isShorter) {
      this.#evaluate(LEASE_PROBE_INTERVAL_MS);
      return;
    }
    if (result !== "alive" && this.#challenge === undefined && now >= this.#nextChallengeAt) {
      this.#nextChallengeAt = now + CHALLENGE_INTERVAL_MS;
      await this.#change({
        expect: { [LEASE_KEY]: lease.version, [CHALLENGE_KEY]: 0 },
        put: { [CHALLENGE_KEY]: this.#options.newId() },
      });
    }
    if (!this.#stopping.signal.aborted && !this.#isHeld) this.#scheduleProbe(LEASE_PROBE_INTERVAL_MS);
  }

  /** A holder with this process's own address is an earlier term or an earlier process, so it is dead. */
  async #probe(holder: Holder | undefined): Promise<ProbeResult> {
    const { address, probe } = this.#options;
    return holder === undefined || holder.address === address ? "refused" : await probe(holder.address);
  }

  /** The outcome arrives through the watch. */
  async #acquire(expect: Versions): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    const { newId, address } = this.#options;
    const holder: Holder = { id: newId(), address };
    this.#ownId = holder.id;
    await this.#change({
      expect,
      put: { [LEASE_KEY]: encodeRecord(HOLDER, LEASE_KEY, holder) },
      delete: [CHALLENGE_KEY],
    });
  }

  #lose(): void {
    this.#isHeld = false;
    this.#ownId = undefined;
    this.#options.onLost();
  }

  async #change(change: StoreChange): Promise<void> {
    try {
      await this.#options.store.change({ ...change, useReserve: true });
    } catch (error) {
      this.#options.onError(error);
      if (!this.#stopping.signal.aborted) await this.#wait(STORE_RETRY_MS);
      if (!this.#stopping.signal.aborted) this.#evaluate(0);
    }
  }

  #wait(ms: number): Promise<void> {
    const { signal } = this.#stopping;
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener("abort", end);
        resolve();
      };
      const timer = this.#options.clock.after(ms, end);
      signal.addEventListener("abort", end);
    });
  }
}
