// A user's request for a new certificate, and the revocation of one whose key has leaked. The revocation waits until the
// proxies no longer need the certificate, so that the site stays up.
import { digestOf } from "../http/acme.ts";
import type { Certificate } from "../http/certificate.ts";
import type { RecordCache, Write } from "../http/record-cache.ts";
import type { Issued, Revocation } from "../http/records.ts";
import { ACME_TASK_RETRY_MS } from "./limits.ts";
import type { AcmePorts } from "./ports.ts";
import type { Outcome } from "./task-pool.ts";

export interface RenewalRequest {
  readonly host: string;
  readonly namespace: string;
  readonly directory: string;
  readonly isLeaked: boolean;
}

export function* requestWrites(
  { host, namespace, directory, isLeaked }: RenewalRequest,
  records: Pick<RecordCache, "all">,
): Iterable<Write> {
  const orders = records.all("orders").get(host) ?? { directory, namespace, startedAt: [], failures: 0 };
  yield ["orders", host, { ...orders, isRequested: true, skipsBackoff: true }];
  const issued = records.all("issued").get(host);
  if (isLeaked && issued !== undefined) yield ["issued", host, { ...issued, isLeaked }];
}

/** It belongs in the change that replaces or deletes the certificate. */
export function revocationWrite(host: string, { directory, pem }: Issued): Write {
  return ["revocation", digestOf(pem), { host, directory, pem }];
}

export async function revoke(
  { issuer, logger }: AcmePorts,
  revocation: Revocation,
  certificate: Certificate,
  ca: string | undefined,
): Promise<Outcome> {
  const { host, directory, pem } = revocation;
  const result = await issuer.revoke({ directory, ca }, certificate);
  if (result.ok) {
    logger.info("revoked a certificate", { host });
    return { writes: () => [["revocation", digestOf(pem), undefined]] };
  }
  const { message: error, retryAfterMs = 0 } = result.error;
  logger.warn("cannot revoke a certificate", { host, error });
  return {
    writes: () => [["revocation", digestOf(pem), { ...revocation, error }]],
    delayMs: Math.max(ACME_TASK_RETRY_MS, retryAfterMs),
  };
}
