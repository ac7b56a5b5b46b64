// Caches authentication results briefly, to avoid a signature check or a remote request for every call.

import type { Principal } from "../../access/principal.ts";
import { ACCESS_CACHE_MS } from "../../contract/auth/limits.ts";

/** When the cache is full, the oldest entry is evicted. */
const CACHE_ENTRIES_MAX = 1_000;

/** @param authenticate called once for concurrent requests with the same key, which defaults to the credential */
export function withPrincipalCache(
  authenticate: (credential: string) => Promise<Principal | null>,
): (credential: string, key?: string) => Promise<Principal | null> {
  const cache = new Map<
    string,
    { readonly principal: Promise<Principal | null>; readonly untilMs: number }
  >();
  return (credential, key = credential) => {
    const nowMs = performance.now();
    const cached = cache.get(key);
    if (cached !== undefined && cached.untilMs > nowMs) return cached.principal;
    const principal = authenticate(credential);
    cache.delete(key);
    cache.set(key, { principal, untilMs: nowMs + ACCESS_CACHE_MS });
    const [oldest] = cache.keys();
    if (cache.size > CACHE_ENTRIES_MAX && oldest !== undefined) cache.delete(oldest);
    // Failed lookups are not cached.
    principal.catch(() => cache.delete(key));
    return principal;
  };
}
