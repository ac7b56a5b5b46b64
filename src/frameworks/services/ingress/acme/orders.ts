// Places one ACME order, and records its outcome.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { Account, AcmeFailure } from "../http/acme.ts";
import { parseCertificate, renewalTimeOf } from "../http/certificate.ts";
import type { RecordCache, Write } from "../http/record-cache.ts";
import type { Orders } from "../http/records.ts";
import { registeredDomainOf, withCertificate } from "./domain-budget.ts";
import type { DueOrder } from "./order-schedule.ts";
import type { AcmePorts } from "./ports.ts";
import { revocationWrite } from "./revocation.ts";
import type { Outcome } from "./task-pool.ts";

export interface StartedOrder extends DueOrder {
  readonly record: Orders;
  readonly account: Account;
  readonly domainLimit: number | undefined;
}

export async function placeOrder(
  { issuer, clock, logger }: AcmePorts,
  order: StartedOrder,
): Promise<Outcome> {
  const { host } = order;
  const response = await issuer.order(order.account, host, order.replaces);
  const wallMs = clock.wallMs();
  const result = response.ok ? checkIssued(host, response.value, wallMs) : response;
  if (result.ok) {
    logger.info("obtained a certificate", { host });
    return { writes: (records) => [...successWrites(order, result.value, records, wallMs)] };
  }
  const { message: error, cause, retryAfterMs = 0 } = result.error;
  logger.warn("cannot obtain a certificate", { host, error });
  const failure = { error, cause, failedAt: wallMs, retryAt: wallMs + retryAfterMs };
  return {
    writes: (records) => [
      ["orders", host, { ...(records.all("orders").get(host) ?? order.record), ...failure }],
    ],
  };
}

/** A certificate that is due at once would be ordered again without a backoff. */
function checkIssued(host: string, pem: string, wallMs: number): Result<string, AcmeFailure> {
  const failure = (message: string) => err({ cause: "other", message } as const);
  const parsed = parseCertificate(pem);
  if (!parsed.ok) return failure(`the server's response ${parsed.error}`);
  if (parsed.value.hosts.join() !== host) return failure("the server has certified other names");
  if (renewalTimeOf(parsed.value) > wallMs) return ok(pem);
  return failure("the new certificate is already due for renewal; check the masters' clocks");
}

function* successWrites(
  { host, replaces, domainLimit, record: { directory, namespace, startedAt } }: StartedOrder,
  pem: string,
  records: Pick<RecordCache, "all">,
  wallMs: number,
): Iterable<Write> {
  const previous = records.all("issued").get(host);
  // A write whose outcome was unknown has succeeded.
  if (previous?.pem === pem) return;
  yield ["issued", host, { directory, pem }];
  yield ["orders", host, { directory, namespace, startedAt, failures: 0 }];
  if (previous?.isLeaked) yield revocationWrite(host, previous);
  if (replaces !== undefined || domainLimit === undefined) return;
  const domain = registeredDomainOf(host);
  yield [
    "domain",
    domain,
    withCertificate(records.all("domain").get(domain), namespace, domainLimit, wallMs),
  ];
}
