// Asks the ACME server when it wants a certificate renewed (RFC 9773). Tepui learns of a revocation this way.
import { createHash } from "node:crypto";
import type { AcmeServer } from "../http/acme.ts";
import { type Certificate, renewalTimeOf } from "../http/certificate.ts";
import type { Issued } from "../http/records.ts";
import {
  RENEWAL_INFO_MS_DEFAULT,
  RENEWAL_INFO_MS_MAX,
  RENEWAL_INFO_MS_MIN,
  RENEWAL_INFO_RETRY_MS,
} from "./limits.ts";
import type { AcmePorts } from "./ports.ts";
import type { Outcome } from "./task-pool.ts";

export interface RenewalCheck {
  readonly host: string;
  readonly pem: string;
  readonly certificate: Certificate;
  readonly server: AcmeServer;
}

export async function checkRenewal(
  { issuer, clock, logger }: AcmePorts,
  { host, pem, certificate, server }: RenewalCheck,
): Promise<Outcome> {
  const result = await issuer.renewalInfo(server, certificate);
  if (!result.ok) {
    const { message: error, retryAfterMs = 0 } = result.error;
    logger.warn("cannot get the renewal information of a certificate", { host, error });
    return { delayMs: Math.max(RENEWAL_INFO_RETRY_MS, retryAfterMs) };
  }
  const { window, retryAfterMs } = result.value;
  const askedMs = retryAfterMs || RENEWAL_INFO_MS_DEFAULT;
  const delayMs = Math.min(Math.max(askedMs, RENEWAL_INFO_MS_MIN), RENEWAL_INFO_MS_MAX);
  if (window === undefined) return { delayMs };
  const renewAt = Math.floor(window.start + fractionOf(certificate) * (window.end - window.start));
  const isUrgent = window.end < Math.min(clock.wallMs(), renewalTimeOf(certificate));
  const updated = ({ isUrgent: _, ...issued }: Issued) => ({
    ...issued,
    renewAt,
    ...(isUrgent && { isUrgent }),
  });
  return {
    delayMs,
    writes(records) {
      const issued = records.all("issued").get(host);
      return issued?.pem === pem ? [["issued", host, updated(issued)]] : [];
    },
  };
}

/** It spreads the renewals over the window, and gives each leader the same time for the same window. */
function fractionOf({ chain }: Certificate): number {
  return createHash("sha256").update(chain).digest().readUInt32BE() / 2 ** 32;
}
