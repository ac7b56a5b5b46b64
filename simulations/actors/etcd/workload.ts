// Clients that use the etcd adapter as kube-apiserver does: conditional writes, lists, leases, compactions and watches.
import type { KeyValue } from "../../../src/frameworks/kubernetes/etcd/messages.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { SimClock } from "../../../src/testkit/virtual/sim-clock.ts";
import type { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import { EtcdHistory, type Knowledge, type Observation, type WatchSession } from "../../checkers/etcd.ts";
import { type ClientPorts, EtcdClient, type Response, type WatchResponse } from "./client.ts";

const PODS = ["a", "b", "c"].map((name) => `/registry/pods/${name}`);
/** These keys have leases, and no client deletes them. */
const EVENTS = ["a", "b"].map((name) => `/registry/events/${name}`);
const KEYS = [...EVENTS, ...PODS];
const ALL_KEYS = { key: Buffer.from("/registry/"), rangeEnd: Buffer.from("/registry0") };
const [WRITERS, WATCHERS] = [3, 2];
/** The longest pause between two calls. */
const [WRITER_PAUSE_MS, WATCHER_PAUSE_MS] = [1_000, 5_000];
/** How early a lease may end because of clock drift, and because steady time follows small steps of the wall clock. */
const LEASE_TOLERANCE_MS = 3_000;
const MOD_REVISION = 2;
const DELETE = 1;

export interface EtcdWorkloadOptions {
  readonly loop: EventLoop;
  readonly network: SimNetwork;
  readonly seed: string;
  /** The machines with an `EtcdServer`. */
  readonly hosts: readonly string[];
  /** Runs a checker and records its failure. */
  guard(check: () => void): void;
}

interface Listing extends Response {
  readonly kvs: readonly KeyValue[];
}

export class EtcdWorkload {
  readonly counts = { etcdWrites: 0, etcdLeases: 0, etcdEvents: 0, etcdWatches: 0 };
  readonly #life: Incarnation = { name: "etcd-clients", alive: true };
  readonly #ports: ClientPorts;
  readonly #history: EtcdHistory;
  readonly #guard: EtcdWorkloadOptions["guard"];
  /** Each watcher's current session. */
  readonly #sessions = new Map<EtcdClient, WatchSession>();
  #isStopping = false;
  /** The revision of the first write that started after `stop`. */
  #finalRevision: number | undefined;

  constructor({ loop, network, seed, hosts, guard }: EtcdWorkloadOptions) {
    const [life, random] = [this.#life, seededRandom(`${seed} etcd`)];
    const clock = new SimClock({ loop, life, random, oscillator: { rate: 1, wallOffsetMs: 0 } });
    this.#ports = { clock, random, hosts, network: network.port(life.name, life) };
    this.#history = new EtcdHistory(() => clock.monotonicMs());
    this.#guard = guard;
  }

  start(): void {
    for (let i = 0; i < WRITERS; i++) void this.#repeat(WRITER_PAUSE_MS, (client) => this.#act(client));
    for (let i = 0; i < WATCHERS; i++) void this.#repeat(WATCHER_PAUSE_MS, (client) => this.#watch(client));
  }

  /** Must be called before a backup is copied. The backup has to contain the writes that are acknowledged by now. */
  mark(): Knowledge {
    return this.#history.knowledge();
  }

  restored(mark: Knowledge): void {
    this.#history.restored(mark);
  }

  /** The clients take no more leases. They continue until `check`, to show that the adapter has recovered. */
  stop(): void {
    this.#isStopping = true;
  }

  whyNotDone(): string | null {
    const revision = this.#finalRevision;
    if (revision === undefined) return "no write has succeeded";
    if ([...this.#sessions.values()].filter(({ to }) => to >= revision).length < WATCHERS)
      return `a watch has not reached revision ${revision}`;
    const { latest } = this.#history.knowledge();
    const leased = EVENTS.find((key) => latest.get(key)?.value !== undefined);
    return leased === undefined ? null : `the lease of ${leased} has not expired`;
  }

  /** Ends the clients. @throws CheckFailure */
  check(): void {
    this.#life.alive = false;
    this.#history.checkWatches();
  }

  async #repeat(pauseMsMax: number, action: (client: EtcdClient) => Promise<void>): Promise<void> {
    const { clock, random } = this.#ports;
    const client = new EtcdClient(this.#ports);
    while (this.#life.alive) {
      await new Promise<void>((resolve) => clock.after(between(random, 0, pauseMsMax), resolve));
      await action(client);
    }
  }

  async #act(client: EtcdClient): Promise<void> {
    const { random } = this.#ports;
    const listing = await this.#list(client);
    if (listing === undefined) return;
    const key = pick(random, this.#isStopping ? PODS : KEYS);
    const current = listing.kvs.find((kv) => String(kv.key) === key);
    const past = Math.max(1, listing.header.revision - between(random, 0, 3));
    if (chance(random, 0.1)) await client.call("KV/Compact", { revision: past });
    else if (chance(random, 0.15)) await this.#listAt(client, past);
    else if (PODS.includes(key)) await this.#changePod(client, key, current);
    else if (current === undefined) await this.#createEvent(client, key);
  }

  async #list(client: EtcdClient): Promise<Listing | undefined> {
    const before = this.#history.knowledge();
    const listing = await client.call<Listing>("KV/Range", ALL_KEYS);
    if (listing === undefined) return undefined;
    for (const each of observationsOf(listing)) this.#guard(() => this.#history.read(before, each));
    return listing;
  }

  async #listAt(client: EtcdClient, revision: number): Promise<void> {
    const listing = await client.call<Listing>("KV/Range", { ...ALL_KEYS, revision });
    if (listing === undefined) return;
    for (const each of observationsOf(listing, revision)) this.#guard(() => this.#history.observed(each));
  }

  async #changePod(client: EtcdClient, key: string, current: KeyValue | undefined): Promise<void> {
    const isDeletion = current !== undefined && chance(this.#ports.random, 0.4);
    if (isDeletion) this.#history.deleting(String(current.value));
    const value = isDeletion ? undefined : this.#history.putting(key);
    await this.#write(client, { key, value, modRevision: current?.modRevision ?? 0, lease: 0 });
  }

  async #createEvent(client: EtcdClient, key: string): Promise<void> {
    const { clock, random } = this.#ports;
    const ttl = between(random, 2, 12);
    const endsAtMs = clock.monotonicMs() + ttl * 1_000 - LEASE_TOLERANCE_MS;
    const lease = await client.call<Response & { readonly id: number }>("Lease/LeaseGrant", { ttl });
    if (lease === undefined) return;
    this.counts.etcdLeases += 1;
    await this.#write(client, {
      key,
      value: this.#history.putting(key, endsAtMs),
      modRevision: 0,
      lease: lease.id,
    });
  }

  async #write(
    client: EtcdClient,
    {
      key,
      value,
      modRevision,
      lease,
    }: Omit<Observation, "revision"> & Pick<KeyValue, "modRevision" | "lease">,
  ): Promise<void> {
    const [before, isFinal, bytes] = [this.#history.knowledge(), this.#isStopping, Buffer.from(key)];
    const response = await client.call<Response & { readonly succeeded: boolean }>("KV/Txn", {
      compare: [{ key: bytes, target: MOD_REVISION, modRevision }],
      success: [
        value === undefined
          ? { remove: { key: bytes } }
          : { put: { key: bytes, value: Buffer.from(value), lease } },
      ],
    });
    if (response?.succeeded !== true) return;
    const { revision } = response.header;
    this.#guard(() => this.#history.written(before, { key, revision, value }, modRevision));
    this.counts.etcdWrites += 1;
    if (isFinal) this.#finalRevision ??= revision;
  }

  /** Like an informer, resumes after the last event, and lists again only if that revision is compacted. */
  async #watch(client: EtcdClient): Promise<void> {
    const session = this.#sessions.get(client) ?? (await this.#startSession(client));
    if (session === undefined) return;
    const create = { ...ALL_KEYS, startRevision: session.to + 1, prevKv: true, progressNotify: true };
    if (await client.watch(create, (response) => this.#guard(() => this.#onResponse(session, response))))
      this.#sessions.delete(client);
  }

  async #startSession(client: EtcdClient): Promise<WatchSession | undefined> {
    const listing = await this.#list(client);
    if (listing === undefined) return undefined;
    const session = this.#history.watching(listing.header.revision, observationsOf(listing));
    this.#sessions.set(client, session);
    this.counts.etcdWatches += 1;
    return session;
  }

  #onResponse(session: WatchSession, { header, created, events }: WatchResponse): void {
    for (const { type, kv, prevKv } of events) {
      const value = type === DELETE ? undefined : String(kv.value);
      this.#history.watched(
        session,
        { key: String(kv.key), revision: kv.modRevision, value },
        prevKv?.value.toString(),
      );
      this.counts.etcdEvents += 1;
    }
    const isProgress = !created && events.length === 0;
    if (isProgress) session.to = Math.max(session.to, header.revision);
  }
}

function observationsOf({ header, kvs }: Listing, revision = header.revision): readonly Observation[] {
  return KEYS.map((key) => ({
    key,
    revision,
    value: kvs.find((kv) => String(kv.key) === key)?.value.toString(),
  }));
}
