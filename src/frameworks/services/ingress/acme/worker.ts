// Runs all of one leader's work with the ACME server: the account, orders, renewal information, probes and revocations.
import { type Account, createKey, digestOf, thumbprintOf } from "../http/acme.ts";
import type { CertificatePlan, PlanSources } from "../http/certificate-plan.ts";
import type { IngressSettings } from "../http/proxy-spec.ts";
import type { RecordCache } from "../http/record-cache.ts";
import { NEXT_KEY } from "../http/records.ts";
import { domainLimitOf } from "./domain-budget.ts";
import { withRemedy } from "./errors.ts";
import type { Proxies } from "./host-probe.ts";
import {
  ACCOUNT_CHECK_MS,
  ACME_TASK_RETRY_MS,
  HOST_PROBE_FAILURES_MAX,
  HOST_PROBE_INTERVAL_MS,
} from "./limits.ts";
import { type DueOrder, dueOrders, type ScheduleSettings, withOrderStarted } from "./order-schedule.ts";
import { placeOrder } from "./orders.ts";
import type { AcmePorts } from "./ports.ts";
import { checkRenewal } from "./renewal-info.ts";
import { revoke } from "./revocation.ts";
import { type Outcome, type Task, TaskPool } from "./task-pool.ts";

export interface AccountStatus {
  readonly kind: "pending" | "valid" | "unavailable" | "refused";
  readonly message?: string;
}

/** What is to be done at one point in time. */
export interface Agenda extends ScheduleSettings {
  readonly account: Account;
  readonly plan: CertificatePlan;
  readonly due: readonly DueOrder[];
}

export interface ProxyState {
  readonly addresses: readonly string[];
  /** The wall time whose routes all responding proxies have loaded. */
  readonly loadedAt: number;
}

export class AcmeWorker {
  readonly #ports: AcmePorts;
  readonly #pools: Readonly<Record<"account" | "orders" | "renewals" | "probes" | "revocations", TaskPool>>;
  /** The outcome of the latest registration, by its ID. */
  readonly #registrations = new Map<string, AccountStatus>();
  /** The wall time from which the routes have had the thumbprint of this key. */
  #published: { readonly key: string; readonly at: number } | undefined;

  constructor(ports: AcmePorts) {
    this.#ports = ports;
    const pool = () => new TaskPool(ports.clock);
    this.#pools = { account: pool(), orders: pool(), renewals: pool(), probes: pool(), revocations: pool() };
  }

  readonly isOrdering = (host: string): boolean => this.#pools.orders.isActive(host);

  async storeOutcomes(records: RecordCache): Promise<void> {
    for (const pool of Object.values(this.#pools)) await pool.storeOutcomes(records);
  }

  /** Undefined without ACME. The account's key is empty until `start` has created it. */
  agendaOf(settings: IngressSettings, plan: CertificatePlan, sources: PlanSources): Agenda | undefined {
    const { acme: email, acmeDirectory: directory, acmeCa: ca } = settings;
    if (!email || !directory) return undefined;
    const account = { email, directory, ca, key: sources.records.all("account").get("") ?? "" };
    const schedule = { directory, accountId: digestOf(account), domainLimit: domainLimitOf(settings) };
    return { ...schedule, account, plan, due: dueOrders(plan, sources, schedule, this.isOrdering) };
  }

  accountStatus(agenda: Agenda, { records }: PlanSources): AccountStatus {
    return this.#registrations.get(registrationIdOf(agenda, records)) ?? { kind: "pending" };
  }

  /** Revocations continue without ACME. */
  async start(
    agenda: Agenda | undefined,
    sources: PlanSources & { readonly records: RecordCache },
    proxies: ProxyState,
  ): Promise<void> {
    const { records, wallMs } = sources;
    this.#pools.revocations.repeat(new Map(this.#revocations(sources, agenda?.account.ca)));
    if (agenda === undefined) return;
    const { key } = agenda.account;
    if (key === "") return await records.write([["account", "", createKey()]]);
    const id = registrationIdOf(agenda, records);
    for (const other of this.#registrations.keys()) if (other !== id) this.#registrations.delete(other);
    const registration = () => this.#register(id, agenda.account, records.all("account").get(NEXT_KEY));
    this.#pools.account.repeat(new Map([[id, registration]]));
    this.#pools.renewals.repeat(new Map(this.#renewalChecks(agenda, records)));
    // A challenge can reach any proxy, so an order waits until all that respond know the account.
    if (this.#published?.key !== key) this.#published = { key, at: wallMs };
    if (proxies.loadedAt < this.#published.at) return;
    this.#pools.probes.repeat(new Map(this.#probes(agenda, records, proxies)));
    await this.#startOrder(agenda, records, wallMs);
  }

  /** It starts only one, because each order changes the limits of the next. */
  async #startOrder(agenda: Agenda, records: RecordCache, wallMs: number): Promise<void> {
    const order = agenda.due.find(({ host, at }) => at <= wallMs && !this.isOrdering(host));
    if (order === undefined || this.#pools.orders.room === 0) return;
    const record = withOrderStarted(records.all("orders").get(order.host), order, agenda, wallMs);
    await records.write([["orders", order.host, record]]);
    const { account, domainLimit } = agenda;
    this.#pools.orders.start(order.host, () =>
      placeOrder(this.#ports, { ...order, record, account, domainLimit }),
    );
  }

  /** The next key is stored before the server gets it, so that no failover loses the account. */
  async #register(id: string, account: Account, nextKey: string | undefined): Promise<Outcome> {
    const { issuer, logger } = this.#ports;
    const result = await (nextKey === undefined
      ? issuer.register(account)
      : issuer.changeKey(account, nextKey));
    if (!result.ok) {
      const { cause, message, retryAfterMs = 0 } = result.error;
      const kind = cause === "unavailable" ? cause : "refused";
      this.#registrations.set(id, { kind, message: withRemedy(message, cause) });
      logger.warn("cannot register the ACME account", { error: message });
      return { delayMs: Math.max(ACME_TASK_RETRY_MS, retryAfterMs) };
    }
    if (nextKey === undefined) {
      this.#registrations.set(id, { kind: "valid" });
      return { delayMs: ACCOUNT_CHECK_MS };
    }
    return {
      writes: () => [
        ["account", "", nextKey],
        ["account", NEXT_KEY, undefined],
      ],
    };
  }

  *#renewalChecks({ plan, account }: Agenda, records: RecordCache): Iterable<readonly [string, Task]> {
    for (const [host, { certificate, orderedFor }] of plan.hosts) {
      const { directory, pem = "" } = records.all("issued").get(host) ?? {};
      if (certificate !== undefined && orderedFor.length > 0 && directory === account.directory)
        yield [pem, () => checkRenewal(this.#ports, { host, pem, certificate, server: account })];
    }
  }

  *#probes(
    { due, account }: Agenda,
    records: RecordCache,
    { addresses }: ProxyState,
  ): Iterable<readonly [string, Task]> {
    for (const { host } of due) {
      const { cause, failures = 0 } = records.all("orders").get(host) ?? {};
      if (cause === "validation" && failures < HOST_PROBE_FAILURES_MAX)
        yield [host, () => this.#probe(host, { addresses, thumbprint: thumbprintOf(account.key) })];
    }
  }

  /** Only the change to "reached" ends the backoff, because the ACME server may fail where this machine succeeds. */
  async #probe(host: string, proxies: Proxies): Promise<Outcome> {
    const isReached = await this.#ports.probe(host, proxies);
    return {
      delayMs: HOST_PROBE_INTERVAL_MS,
      writes(records) {
        const orders = records.all("orders").get(host);
        if (orders?.cause !== "validation" || orders.isReached === isReached) return [];
        return [["orders", host, { ...orders, isReached, ...(isReached && { skipsBackoff: true }) }]];
      },
    };
  }

  *#revocations({ records, parse }: PlanSources, ca: string | undefined): Iterable<readonly [string, Task]> {
    for (const [id, revocation] of records.all("revocation")) {
      const parsed = parse(revocation.pem);
      if (parsed.ok) yield [id, () => revoke(this.#ports, revocation, parsed.value, ca)];
    }
  }
}

function registrationIdOf({ accountId }: Agenda, records: PlanSources["records"]): string {
  return `${accountId} ${records.all("account").has(NEXT_KEY)}`;
}
