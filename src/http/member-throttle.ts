// Enforces the limits requests and streams of namespaces on one server. A request above a limit waits, and is refused
// only if it would wait too long.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { highestLimit, type Limit, limitMessage, type WorkloadPolicy } from "../contract/auth/namespaces.ts";
import { REQUEST_BURST_MS, THROTTLE_POLL_MS, THROTTLE_WAIT_MS_MAX } from "../contract/limits.ts";

/** The value of the Retry-After header that goes with a refusal. */
export const RETRY_AFTER_SECONDS = "1";

export interface MemberThrottleOptions {
  readonly clock: { monotonicMs(): number; after(delayMs: number, action: () => void): unknown };
  readonly policyOf: (namespace: string) => WorkloadPolicy | undefined;
  /** Default: THROTTLE_WAIT_MS_MAX. */
  readonly waitMsMax?: number;
}

export interface ThrottledClient {
  readonly role?: string | null | undefined;
  readonly memberships?: readonly { readonly namespace: string }[] | undefined;
}

interface Budget {
  /** When the rate will have paid for the requests so far (the generic cell rate algorithm). */
  paidAtMs: number;
  /** The connections with an open request. Pipelined requests count as one stream. */
  readonly open: Map<Socket, { requests: number; readonly end: () => void }>;
  /** The requests that wait for a stream to end. */
  waiting: number;
}

export class MemberThrottle {
  readonly #options: Required<MemberThrottleOptions>;
  /** By the names of a client's namespaces, so that a member of two teams uses up the budget of neither. */
  readonly #budgets = new Map<string, Budget>();

  constructor(options: MemberThrottleOptions) {
    this.#options = { waitMsMax: THROTTLE_WAIT_MS_MAX, ...options };
  }

  /**
   * Returns null if the request may proceed, or the message for a 429. Synchronous unless the request has to wait.
   * Clients with a cluster-wide role are exempt, because a namespace's admin can make anyone a member.
   */
  admit(
    client: ThrottledClient | null | undefined,
    response: ServerResponse,
  ): Promise<string | null> | string | null {
    if (client?.role !== "member" || client.memberships === undefined) return null;
    const namespaces = client.memberships.map(({ namespace }) => namespace).sort();
    const requests = highestLimit(namespaces, "requests", this.#options.policyOf);
    const streams = highestLimit(namespaces, "streams", this.#options.policyOf);
    if (requests === null && streams === null) return null;
    const budget = this.#budgetOf(namespaces.join());
    if (streams !== null && isFull(budget, streams, response))
      return this.#waitForStream(budget, streams, requests, response);
    return this.#start(budget, requests, response);
  }

  #budgetOf(key: string): Budget {
    const known = this.#budgets.get(key);
    if (known !== undefined) return known;
    const now = this.#options.clock.monotonicMs();
    for (const [each, { paidAtMs, open, waiting }] of this.#budgets)
      if (paidAtMs <= now && open.size + waiting === 0) this.#budgets.delete(each);
    const budget = { paidAtMs: now, open: new Map(), waiting: 0 };
    this.#budgets.set(key, budget);
    return budget;
  }

  async #waitForStream(
    budget: Budget,
    streams: Limit,
    requests: Limit | null,
    response: ServerResponse,
  ): Promise<string | null> {
    const { clock, waitMsMax } = this.#options;
    const until = clock.monotonicMs() + (budget.waiting < streams.maximum ? waitMsMax : 0);
    while (isFull(budget, streams, response)) {
      if (clock.monotonicMs() >= until || response.req.socket.destroyed)
        return limitMessage(
          streams.namespace,
          "streams",
          streams.maximum,
          "Close some log streams, event streams or sessions",
        );
      budget.waiting++;
      await this.#sleep(THROTTLE_POLL_MS);
      budget.waiting--;
    }
    return await this.#start(budget, requests, response);
  }

  /** A delayed request counts as a stream, which bounds the connections that one namespace occupies. */
  #start(budget: Budget, requests: Limit | null, response: ServerResponse): Promise<null> | string | null {
    let delayMs = 0;
    if (requests !== null) {
      const now = this.#options.clock.monotonicMs();
      const paidAtMs = Math.max(budget.paidAtMs, now) + 1_000 / requests.maximum;
      delayMs = paidAtMs - now - REQUEST_BURST_MS;
      if (delayMs > this.#options.waitMsMax)
        return limitMessage(requests.namespace, "requests", requests.maximum, "Send fewer requests");
      budget.paidAtMs = paidAtMs;
    }
    countUntilClosed(budget.open, response);
    return delayMs > 0 ? this.#sleep(delayMs) : null;
  }

  #sleep(delayMs: number): Promise<null> {
    return new Promise((resolve) => this.#options.clock.after(delayMs, () => resolve(null)));
  }
}

function isFull({ open }: Budget, { maximum }: Limit, response: ServerResponse): boolean {
  return open.size >= maximum && !open.has(response.req.socket);
}

/** A response that is hijacked or still queued in a pipeline does not close with its connection. */
function countUntilClosed(open: Budget["open"], response: ServerResponse): void {
  const { socket } = response.req;
  if (socket.destroyed) return;
  const stream = open.get(socket) ?? { requests: 0, end: () => void open.delete(socket) };
  if (stream.requests++ === 0) open.set(socket.once("close", stream.end), stream);
  response.once("close", () => {
    if (--stream.requests === 0) open.delete(socket.off("close", stream.end));
  });
}
