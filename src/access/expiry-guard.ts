// Keeps credentials with a wall clock expiry (JSON Web Tokens, certificates) expired when the clock is set back. The first
// use of a credential fixes its deadline on the monotonic clock.
import type { Clock } from "../kernel/ports.ts";

/** When the guard is full, it forgets the oldest credential. */
const CREDENTIALS_MAX = 10_000;

/** @returns a function that tells whether an authentic credential has expired */
export function createExpiryGuard(
  clock: Pick<Clock, "wallMs" | "monotonicMs">,
): (id: string, expiresAtMs: number) => boolean {
  const deadlines = new Map<string, number>();
  return (id, expiresAtMs) => {
    const nowMs = clock.monotonicMs();
    const deadline = deadlines.get(id) ?? nowMs + expiresAtMs - clock.wallMs();
    deadlines.set(id, deadline);
    if (deadlines.size > CREDENTIALS_MAX) deadlines.delete(deadlines.keys().next().value ?? "");
    return deadline < nowMs;
  };
}
