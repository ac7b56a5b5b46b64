// The budget of new certificates for each registered domain. Like Let's Encrypt's limit, it is a token bucket that refills
// in a week. Renewals are exempt.
import { getDomain } from "tldts";
import { LETS_ENCRYPT } from "../http/acme.ts";
import type { IngressSettings } from "../http/proxy-spec.ts";
import type { DomainUse } from "../http/records.ts";
import {
  DOMAIN_CERTIFICATES_DEFAULT,
  DOMAIN_RESERVE_PERCENT,
  DOMAIN_SHARE_PERCENT,
  DOMAIN_SHARED_PERCENT,
  DOMAIN_WINDOW_MS,
} from "./limits.ts";

/** Let's Encrypt also uses the private section of the Public Suffix List. */
export function registeredDomainOf(host: string): string {
  return getDomain(host, { allowPrivateDomains: true }) ?? host;
}

/** Undefined if the server has no known limit. */
export function domainLimitOf({ acmeDirectory = "", acmeDomainLimit }: IngressSettings): number | undefined {
  if (Number(acmeDomainLimit) >= 1) return Number(acmeDomainLimit);
  const isLetsEncrypt = URL.parse(acmeDirectory)?.host === new URL(LETS_ENCRYPT).host;
  return isLetsEncrypt ? DOMAIN_CERTIFICATES_DEFAULT : undefined;
}

export function withCertificate(
  use: DomainUse | undefined,
  namespace: string,
  limit: number,
  wallMs: number,
): DomainUse {
  return {
    fullAt: Math.max(use?.fullAt ?? 0, wallMs) + Math.ceil(DOMAIN_WINDOW_MS / limit),
    certificates: [...recentCertificates(use, wallMs), { namespace, at: wallMs }],
  };
}

export function recentCertificates(use: DomainUse | undefined, wallMs: number): DomainUse["certificates"] {
  return use?.certificates.filter(({ at }) => at > wallMs - DOMAIN_WINDOW_MS) ?? [];
}

/** The wall time from which the namespace may order another new certificate. */
export function budgetTimeOf(
  use: DomainUse | undefined,
  namespace: string,
  limit: number,
  wallMs: number,
): number {
  const own = recentCertificates(use, wallMs).filter((each) => each.namespace === namespace).length;
  const hasHadShare = own >= (limit * DOMAIN_SHARE_PERCENT) / 100;
  const reservedPercent = DOMAIN_RESERVE_PERCENT + (hasHadShare ? DOMAIN_SHARED_PERCENT : 0);
  const usable = limit - Math.floor((limit * reservedPercent) / 100);
  return (use?.fullAt ?? 0) - (usable - 1) * Math.ceil(DOMAIN_WINDOW_MS / limit);
}
