// Wraps a gate so that calls above a principal's rate limit are delayed or rejected.
import type { Pacer } from "../access/rates.ts";
import type { Clock } from "../kernel/ports.ts";
import { err } from "../kernel/result.ts";
import type { Gate, Identified } from "./entrance.ts";
import { text } from "./http/reply.ts";

const TOO_MANY = text(
  429,
  "This principal has exceeded its rate limit (--rate-limits), and too many of its calls are already queued",
  ["Retry-After", "1"],
);

export function pacedGate(gate: Gate, pacer: Pacer, clock: Clock): Gate {
  const paced = (identified: Identified): Identified | Promise<Identified> => {
    if (!identified.ok) return identified;
    const delayMs = pacer.delayMs(identified.value?.name ?? null, clock.monotonicMs());
    if (delayMs === null) return err(TOO_MANY);
    if (delayMs === 0) return identified;
    return new Promise((resolve) => void clock.after(delayMs, () => resolve(identified)));
  };
  return {
    ...gate,
    identify(request, isOpen) {
      const identified = gate.identify(request, isOpen);
      if (isOpen) return identified;
      return identified instanceof Promise ? identified.then(paced) : paced(identified);
    },
  };
}
