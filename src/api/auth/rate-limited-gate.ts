// Wraps a gate so that calls above a principal's rate limit are delayed or rejected.
import type { RateLimiter } from "../../access/rate-limits.ts";
import type { Clock } from "../../kernel/ports.ts";
import { err } from "../../kernel/result.ts";
import { text } from "../http/reply.ts";
import type { Gate, Identity } from "./gate.ts";

const TOO_MANY_REQUESTS = text(
  429,
  "This principal has exceeded its rate limit (--rate-limits), and too many of its calls are already queued",
  ["Retry-After", "1"],
);

export function withRateLimits(gate: Gate, limiter: RateLimiter, clock: Clock): Gate {
  const throttle = (identity: Identity): Identity | Promise<Identity> => {
    if (!identity.ok) return identity;
    const delayMs = limiter.delayMs(identity.value?.name ?? null, clock.monotonicMs());
    if (delayMs === null) return err(TOO_MANY_REQUESTS);
    if (delayMs === 0) return identity;
    return new Promise((resolve) => void clock.after(delayMs, () => resolve(identity)));
  };
  return {
    ...gate,
    authenticate(request, isPublic) {
      const identity = gate.authenticate(request, isPublic);
      if (isPublic) return identity;
      return identity instanceof Promise ? identity.then(throttle) : throttle(identity);
    },
  };
}
