// Forwards queries to upstream servers that may forward them back, directly or through other resolvers. Three rules end a loop:
// 1. A query that is already in flight is not forwarded again; it waits for the same response.
// 2. A duplicate or a timeout may mean a loop, so each upstream gets a probe for a random name. An upstream whose probe arrives
//    here is skipped while there is another one.
// 3. A query that has failed twice in a row is refused for a few seconds (RFC 9520). That ends loops slower than our timeouts.
import { randomBytes } from "node:crypto";
import { encode, RECURSION_DESIRED } from "dns-packet";
import { type Address, formatAddress } from "../../kernel/address.ts";
import {
  FAILURE_CACHE_TTL_MS,
  FORWARD_ATTEMPTS_MAX,
  FORWARDED_MAX,
  LOOP_PROBE_INTERVAL_MS,
  LOOPING_UPSTREAM_SKIP_MS,
} from "../limits.ts";
import { errorResponse } from "../protocol/responses.ts";
import { Forwarder, isServerFailure, queryServer, type Transport } from "./forwarder.ts";
import { normalizeQuery, responseFor } from "./normalized-query.ts";

const NXDOMAIN = 3;
/** One failure may be a lost packet, after which the client's retry must get through. */
const FAILURES_BEFORE_CACHING = 2;

interface Failure {
  readonly count: number;
  readonly at: number;
}

export class LoopSafeForwarder {
  readonly #servers: () => readonly Address[];
  readonly #onLoop: (upstream: string) => void;
  readonly #now: () => number;
  readonly #forwarder = new Forwarder(
    () => this.#usable(),
    (message, transport, server) => this.#attempt(message, transport, server),
  );
  readonly #inFlight = new Map<string, Promise<Buffer | null>>();
  readonly #failures = new Map<string, Failure>();
  /** The upstream of each probe of the last round, by the probe's name. */
  readonly #probes = new Map<string, string>();
  /** When a probe last came back, by upstream. */
  readonly #loopedAt = new Map<string, number>();
  readonly #attempts = new Set<{ readonly upstream: string; abandon(): void }>();
  #probedAt = Number.NEGATIVE_INFINITY;
  #waiting = 0;

  /** @param onLoop gets `host:port` of an upstream that forwards back @param now monotonic milliseconds */
  constructor(
    servers: () => readonly Address[],
    onLoop: (upstream: string) => void,
    now: () => number = () => performance.now(),
  ) {
    this.#servers = servers;
    this.#onLoop = onLoop;
    this.#now = now;
  }

  /** @returns the response; null for a server failure */
  async forward(query: Buffer, transport: Transport): Promise<Buffer | null> {
    const { message, key, name } = normalizeQuery(query);
    const looping = this.#probes.get(name);
    if (looping !== undefined) {
      this.#markLooping(looping);
      return errorResponse(query, NXDOMAIN);
    }
    const lookup = transport + key;
    const first = this.#inFlight.get(lookup);
    const response = await (first === undefined
      ? this.#forward(lookup, message, transport)
      : this.#join(first));
    return response === null ? null : responseFor(query, response);
  }

  async #forward(lookup: string, message: Buffer, transport: Transport): Promise<Buffer | null> {
    const failure = this.#failures.get(lookup);
    const isRecent = failure !== undefined && this.#now() - failure.at < FAILURE_CACHE_TTL_MS;
    if (isRecent && failure.count >= FAILURES_BEFORE_CACHING) return null;
    const pending = this.#forwarder.forward(message, transport);
    this.#inFlight.set(lookup, pending);
    const response = await pending.finally(() => this.#inFlight.delete(lookup));
    this.#failures.delete(lookup);
    if (response === null || isServerFailure(response))
      this.#recordFailure(lookup, (failure?.count ?? 0) + 1);
    return response;
  }

  #recordFailure(lookup: string, count: number): void {
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined && this.#failures.size >= FORWARDED_MAX) this.#failures.delete(oldest);
    this.#failures.set(lookup, { count, at: this.#now() });
  }

  async #join(first: Promise<Buffer | null>): Promise<Buffer | null> {
    // If all upstreams loop, the duplicate is most likely our own query. Failing it makes the sender try its next
    // server.
    if (this.#loopFree().length === 0 || this.#waiting >= FORWARDED_MAX) return null;
    this.#probe();
    this.#waiting++;
    return await first.finally(() => this.#waiting--);
  }

  async #attempt(message: Buffer, transport: Transport, server: Address): Promise<Buffer | null> {
    const upstream = formatAddress(server);
    if (!this.#usable().some((usable) => formatAddress(usable) === upstream)) return null;
    let abandon = (): void => undefined;
    const abandoned = new Promise<null>((resolve) => {
      abandon = () => resolve(null);
    });
    const attempt = { upstream, abandon };
    this.#attempts.add(attempt);
    const response = await Promise.race([queryServer(message, transport, server), abandoned]);
    this.#attempts.delete(attempt);
    if (response === null) this.#probe();
    return response;
  }

  #probe(): void {
    if (this.#now() - this.#probedAt < LOOP_PROBE_INTERVAL_MS) return;
    this.#probedAt = this.#now();
    this.#probes.clear();
    for (const server of this.#loopFree().slice(0, FORWARD_ATTEMPTS_MAX)) {
      // `.test` is reserved (RFC 6761), and dnsmasq and systemd-resolved forward it.
      const name = `${randomBytes(8).toString("hex")}.tepui-loop-probe.test`;
      const probe = encode({ type: "query", flags: RECURSION_DESIRED, questions: [{ type: "TXT", name }] });
      this.#probes.set(normalizeQuery(probe).name, formatAddress(server));
      void queryServer(probe, "udp", server);
    }
  }

  #markLooping(upstream: string): void {
    if (!this.#isLooping(upstream)) this.#onLoop(upstream);
    this.#loopedAt.set(upstream, this.#now());
    if (this.#loopFree().length === 0) return;
    for (const attempt of this.#attempts) if (attempt.upstream === upstream) attempt.abandon();
  }

  #isLooping(upstream: string): boolean {
    return (
      this.#now() - (this.#loopedAt.get(upstream) ?? Number.NEGATIVE_INFINITY) < LOOPING_UPSTREAM_SKIP_MS
    );
  }

  #loopFree(): readonly Address[] {
    return this.#servers().filter((server) => !this.#isLooping(formatAddress(server)));
  }

  /** Falls back to the looping upstreams, because they may also forward to servers other than this one. */
  #usable(): readonly Address[] {
    const loopFree = this.#loopFree();
    return loopFree.length > 0 ? loopFree : this.#servers();
  }
}
