// Sends a request to the leader or the active services process, and follows its failover. A host that hangs or loses power
// never responds, so the request is abandoned as soon as this master's own state names a successor.
import type { IncomingMessage } from "node:http";
import { ERROR_CODE_HEADER, NO_LEADER, OUTCOME_UNKNOWN } from "../../contract/calls/election-errors.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { Result } from "../../kernel/result.ts";
import { type Reply, text } from "../http/reply.ts";
import { SUCCESSOR_POLL_MS, SUCCESSOR_WAIT_MS } from "./limits.ts";
import { sendUpstream, type Upstream, type UpstreamRequest } from "./relay.ts";

export const LEADER_CHANGED = text(503, "The leader has changed: try again", [ERROR_CODE_HEADER, NO_LEADER]);

export interface Failover {
  readonly clock: Clock;
  /** Returns the current upstream. A 503 means that an election is under way. */
  readonly locate: () => Result<Upstream, Reply>;
  /** How long to wait for a successor. */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
}

export interface FailoverRequest extends UpstreamRequest {
  /** Any other request is repeated only if it has had no effect. */
  readonly isRead: boolean;
}

interface Attempt {
  readonly result: IncomingMessage | Reply;
  readonly canRepeat: boolean;
}

export async function sendWithFailover(
  failover: Failover,
  request: FailoverRequest,
): Promise<IncomingMessage | Reply> {
  const { clock, locate, waitMs = SUCCESSOR_WAIT_MS, signal } = failover;
  for (let deadline = clock.monotonicMs() + waitMs; ;) {
    const upstream = locate();
    const { result, canRepeat } = upstream.ok
      ? await attempt(failover, upstream.value, request)
      : { result: upstream.error, canRepeat: upstream.error.status === 503 };
    if (!canRepeat || signal?.aborted) return result;
    const next = locate();
    if (next.ok && !(upstream.ok && upstream.value.address === next.value.address))
      deadline = clock.monotonicMs() + waitMs;
    else if (clock.monotonicMs() >= deadline) return result;
    else await new Promise<void>((resolve) => clock.after(SUCCESSOR_POLL_MS, resolve));
  }
}

async function attempt(failover: Failover, upstream: Upstream, request: FailoverRequest): Promise<Attempt> {
  const watch = watchUpstream(failover, upstream);
  const response = await sendUpstream(upstream, request, watch.signal);
  if ("body" in response) {
    watch.end();
    const canRepeat = request.isRead || !response.wasSent;
    return { result: canRepeat ? response : unknownOutcome(upstream), canRepeat };
  }
  response.once("close", watch.end);
  const { statusCode = 0, headers } = response;
  const isRefused = statusCode === 307 || headers[ERROR_CODE_HEADER] === NO_LEADER;
  if (isRefused) response.destroy();
  return { result: isRefused ? LEADER_CHANGED : response, canRepeat: isRefused };
}

/** The signal aborts when the upstream has a successor, or when there has been no upstream for `waitMs`. */
function watchUpstream({ clock, locate, waitMs = SUCCESSOR_WAIT_MS, signal }: Failover, asked: Upstream) {
  const abort = new AbortController();
  let currentAt = clock.monotonicMs();
  const check = (): void => {
    const current = locate();
    if (current.ok) currentAt = clock.monotonicMs();
    if (current.ok ? current.value.address !== asked.address : clock.monotonicMs() > currentAt + waitMs)
      abort.abort();
    else timer = clock.after(SUCCESSOR_POLL_MS, check);
  };
  let timer = clock.after(SUCCESSOR_POLL_MS, check);
  return {
    signal: signal ? AbortSignal.any([signal, abort.signal]) : abort.signal,
    end: () => timer.cancel(),
  };
}

function unknownOutcome({ name, address }: Upstream): Reply {
  const reason = `The request was sent to ${name} at ${address}, which did not respond: it may or may not take effect`;
  return text(503, reason, [ERROR_CODE_HEADER, OUTCOME_UNKNOWN]);
}
