// Caches authentication results briefly, to avoid a signature check or a remote request for every call.
import type { Caller } from "../access/callers.ts";

/** A revoked token or a changed secret is still accepted for this long. Milliseconds. */
const REMEMBERED_MS = 10_000;
/** When the cache is full, the oldest entry is evicted. */
const REMEMBERED_MAX = 1_000;

/** @param authenticate called once for concurrent requests with the same credential */
export function remembering(
  find: (proof: string) => Promise<Caller | null>,
): (proof: string) => Promise<Caller | null> {
  const known = new Map<string, { readonly caller: Promise<Caller | null>; readonly untilMs: number }>();
  return (proof) => {
    const nowMs = performance.now();
    const before = known.get(proof);
    if (before !== undefined && before.untilMs > nowMs) return before.caller;
    const caller = find(proof);
    known.delete(proof);
    known.set(proof, { caller, untilMs: nowMs + REMEMBERED_MS });
    const [oldest] = known.keys();
    if (known.size > REMEMBERED_MAX && oldest !== undefined) known.delete(oldest);
    // Failed lookups are not cached.
    caller.catch(() => known.delete(proof));
    return caller;
  };
}
