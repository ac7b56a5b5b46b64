// Stores the usable values of certificates' secrets, and deletes the records that no host needs.
import type { CertificatePlan, PlanSources } from "../http/certificate-plan.ts";
import type { Write } from "../http/record-cache.ts";
import { recentCertificates } from "./domain-budget.ts";
import { UNUSED_CERTIFICATES_MAX, UNUSED_FAILURES_MS } from "./limits.ts";
import { revocationWrite } from "./revocation.ts";

export function* certificateWrites(
  { hosts, provided }: CertificatePlan,
  { records, parse, wallMs }: PlanSources,
): Iterable<Write> {
  const expiryOf = (pem: string) => {
    const parsed = parse(pem);
    return parsed.ok ? parsed.value.expiresAt : 0;
  };
  // No order will replace it. It gets a change of its own, which the limit on writes cannot split.
  for (const [host, issued] of records.all("issued"))
    if (issued.isLeaked && !hosts.get(host)?.orderedFor.length)
      return yield* [revocationWrite(host, issued), ["issued", host, undefined] as const];
  const holders = new Set(provided.map(({ id }) => id));
  for (const { id, usable } of provided) if (usable !== undefined) yield ["provided", id, usable.pem];
  for (const id of records.all("provided").keys()) if (!holders.has(id)) yield ["provided", id, undefined];
  const unused = [...records.all("issued")]
    .filter(([host]) => !hosts.has(host))
    .map(([host, { pem }]) => ({ host, expiresAt: expiryOf(pem) }))
    .sort((a, b) => b.expiresAt - a.expiresAt);
  for (const [at, { host, expiresAt }] of unused.entries())
    if (expiresAt <= wallMs || at >= UNUSED_CERTIFICATES_MAX) yield ["issued", host, undefined];
  for (const [host, { startedAt }] of records.all("orders"))
    if (!hosts.has(host) && wallMs - (startedAt.at(-1) ?? 0) > UNUSED_FAILURES_MS)
      yield ["orders", host, undefined];
  for (const [id, { pem }] of records.all("revocation"))
    if (expiryOf(pem) <= wallMs) yield ["revocation", id, undefined];
  for (const [domain, use] of records.all("domain"))
    if (recentCertificates(use, wallMs).length === 0) yield ["domain", domain, undefined];
}
