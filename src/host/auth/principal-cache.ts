// Caches authentication results briefly, to avoid a signature check or a remote request for every call.
import type { Principal } from "../../access/principal.ts";

/** A revoked token or a changed secret is still accepted for this long. Milliseconds. */
const CACHE_TTL_MS = 10_000;
/** When the cache is full, the oldest entry is evicted. */
const CACHE_ENTRIES_MAX = 1_000;

/** @param authenticate called once for concurrent requests with the same credential */
export function withPrincipalCache(
  authenticate: (credential: string) => Promise<Principal | null>,
): (credential: string) => Promise<Principal | null> {
  const cache = new Map<
    string,
    { readonly principal: Promise<Principal | null>; readonly untilMs: number }
  >();
  return (credential) => {
    const nowMs = performance.now();
    const cached = cache.get(credential);
    if (cached !== undefined && cached.untilMs > nowMs) return cached.principal;
    const principal = authenticate(credential);
    cache.delete(credential);
    cache.set(credential, { principal, untilMs: nowMs + CACHE_TTL_MS });
    const [oldest] = cache.keys();
    if (cache.size > CACHE_ENTRIES_MAX && oldest !== undefined) cache.delete(oldest);
    // Failed lookups are not cached.
    principal.catch(() => cache.delete(credential));
    return principal;
  };
}
