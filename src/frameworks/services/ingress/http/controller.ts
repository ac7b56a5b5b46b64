// The HTTP ingress's part of the leading services process. It gives the proxies their routes and certificates, keeps the
// certificates current, and records the status of each site.

import { createHash, timingSafeEqual } from "node:crypto";
import { Semaphore } from "../../../../kernel/concurrency/semaphore.ts";
import { repeat } from "../../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import type { KeyStore, PlatformTimer } from "../../../sdk/index.ts";
import { SecretCache } from "../../../shared/caches/secret-cache.ts";
import type { Namespaces } from "../../../shared/definitions/namespaces.ts";
import type { Services } from "../../interfaces.ts";
import type { ServicesState } from "../../model.ts";
import { certificateWrites } from "../acme/cleanup.ts";
import type { AcmePorts } from "../acme/ports.ts";
import { type AccountStatus, AcmeWorker, type Agenda } from "../acme/worker.ts";
import { backendProblems } from "./backend-problems.ts";
import { CertificateCache } from "./certificate.ts";
import { PROBLEMS_PER_SERVICE_MAX, PROXY_STALE_MS, PROXY_SYNC_MS, RECONCILE_MS } from "./limits.ts";
import type { ProxyReport, SyncResponse } from "./protocol.ts";
import { HTTP_INGRESS_ID, PROXY_KEY_SECRET } from "./proxy-spec.ts";
import { ProxyTracker, type RunningProxy } from "./proxy-tracker.ts";
import { RecordCache, type Write } from "./record-cache.ts";
import type { SiteStatus } from "./records.ts";
import type { Site } from "./sites.ts";
import { agentsWithWebPorts, type Snapshot, takeSnapshot } from "./snapshot.ts";
import { NO_PROXY_TEXT, portConflictText, staleProxyText, statusOf } from "./status.ts";

export interface ControllerPorts extends AcmePorts {
  readonly store: KeyStore;
  readonly secretStore: KeyStore;
  /** Undefined unless the services are active in this process. */
  services(): Pick<Services, "state"> | undefined;
  namespaces(): Namespaces;
  /** Whether the machine with this address is up. */
  isReachable(address: string): Promise<boolean>;
}

export interface IngressStatus {
  /** The wall time at which it was current. */
  readonly time: number;
  readonly sites: readonly (readonly [Site, SiteStatus])[];
  readonly proxies: readonly RunningProxy[];
  readonly proxyProblems: readonly string[];
  /** The stale proxies whose machines are up. They still get requests, and would send them to stopped instances. */
  readonly misrouting: readonly RunningProxy[];
  /** Whether any Traefik runs or polls. */
  readonly hasProxy: boolean;
  /** Undefined without ACME. */
  readonly account: AccountStatus | undefined;
}

export interface Decision<Value> {
  readonly writes?: readonly Write[];
  readonly value: Value;
}

/** What one term of the services knows. */
interface Term {
  readonly services: Pick<Services, "state">;
  readonly tracker: ProxyTracker;
  readonly acme: AcmeWorker;
  /** Monotonic: when a proxy was last known, or else the start of the term. */
  proxyAt: number;
  /** The process's own cache does not do: on a new cluster, it starts to watch before the masters know whose secrets they are. */
  readonly secrets: SecretCache;
  records?: RecordCache;
  snapshot?: { readonly at: number; readonly value: Snapshot };
  status?: IngressStatus;
}

export class IngressController {
  readonly #ports: ControllerPorts;
  readonly #certificates = new CertificateCache();
  #term: Term | undefined;
  #timer: PlatformTimer | undefined;
  #lastError = "";
  readonly #writer = new Semaphore(1);

  constructor(ports: ControllerPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.#timer = repeat(this.#ports.clock, RECONCILE_MS, async () => {
      const error = await this.#exclusively((term, records) => this.#reconcile(term, records)).then(
        () => "",
        errorMessage,
      );
      if (error !== "" && error !== this.#lastError)
        this.#ports.logger.warn("cannot update the HTTP ingress's records", { error });
      this.#lastError = error;
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#term?.secrets.stop();
  }

  /** Undefined until the first reconciliation of a term. */
  get status(): IngressStatus | undefined {
    return this.#currentTerm()?.status;
  }

  recordPoll(address: string): void {
    this.#currentTerm()?.tracker.recordPoll(address, this.#ports.clock.monotonicMs());
  }

  /** Undefined until the secrets are loaded. */
  isProxyKey(key: string): boolean | undefined {
    const term = this.#currentTerm();
    if (term?.records === undefined) return undefined;
    const expected = term.secrets.read(PROXY_KEY_SECRET);
    const digest = (text: string) => createHash("sha256").update(text).digest();
    return Boolean(expected) && timingSafeEqual(digest(key), digest(expected ?? ""));
  }

  /** Undefined until the records are loaded, because routes without certificates would take the sites down. */
  sync(report: ProxyReport): SyncResponse | undefined {
    const term = this.#currentTerm();
    if (term?.records === undefined) return undefined;
    const { ingress, sources } = this.#snapshot(term, term.records);
    if (ingress === undefined) return undefined;
    term.tracker.recordReport(term.services.state(), report, this.#ports.clock.monotonicMs());
    const { revision, routes } = ingress;
    return { time: sources.wallMs, revision, ...(revision !== report.revision && { routes }) };
  }

  /** Stores a user's request, which the next reconciliation acts on. Undefined unless the services are active. */
  request<Value>(decide: (snapshot: Snapshot) => Decision<Value>): Promise<Value | undefined> {
    return this.#exclusively(async (term, records) => {
      const { writes = [], value } = decide(this.#snapshot(term, records, 0));
      await records.writeAll(writes);
      return value;
    });
  }

  /** Runs the action on the current records, after all earlier actions. */
  #exclusively<Value>(
    action: (term: Term, records: RecordCache) => Promise<Value>,
  ): Promise<Value | undefined> {
    return this.#writer.run(async () => {
      const term = this.#currentTerm();
      if (term === undefined) return undefined;
      await term.secrets.ready;
      if (term.records?.isOutdated !== false) term.records = await RecordCache.load(this.#ports.store);
      // Stop if the term has ended meanwhile, because its cache may be empty.
      return term === this.#currentTerm() ? await action(term, term.records) : undefined;
    });
  }

  #currentTerm(): Term | undefined {
    const services = this.#ports.services();
    if (services === this.#term?.services) return this.#term;
    const { secretStore: store, clock, logger } = this.#ports;
    this.#term?.secrets.stop();
    this.#term = services && {
      secrets: new SecretCache({ store, clock, logger }),
      services,
      tracker: new ProxyTracker(),
      acme: new AcmeWorker(this.#ports),
      proxyAt: this.#ports.clock.monotonicMs(),
    };
    return this.#term;
  }

  #snapshot(term: Term, records: RecordCache, ageMsMax = PROXY_SYNC_MS): Snapshot {
    const { clock, namespaces } = this.#ports;
    const at = clock.monotonicMs();
    if (term.snapshot !== undefined && at - term.snapshot.at < ageMsMax) return term.snapshot.value;
    const sources = {
      records,
      secret: term.secrets.read,
      parse: this.#certificates.parse,
      wallMs: clock.wallMs(),
    };
    term.snapshot = {
      at,
      value: takeSnapshot(term.services.state(), namespaces(), sources, term.snapshot?.value),
    };
    return term.snapshot.value;
  }

  async #reconcile(term: Term, records: RecordCache): Promise<void> {
    await term.acme.storeOutcomes(records);
    this.#certificates.sweep();
    const snapshot = this.#snapshot(term, records, 0);
    const { ingress, sources } = snapshot;
    const agenda = ingress && term.acme.agendaOf(ingress.settings, ingress.plan, sources);
    const status = await this.#assess(term, snapshot, agenda);
    term.status = status;
    await records.write([...statusWrites(status, records)]);
    await records.write([...certificateWrites(ingress?.plan ?? { hosts: new Map(), provided: [] }, sources)]);
    const addresses = status.proxies.map(({ address }) => address);
    await term.acme.start(
      agenda,
      { ...sources, records },
      { addresses, loadedAt: loadedAtOf(status.proxies) ?? 0 },
    );
  }

  async #assess(term: Term, snapshot: Snapshot, agenda: Agenda | undefined): Promise<IngressStatus> {
    const { sites, proxyIds, ingress, sources } = snapshot;
    const state = term.services.state();
    const nowMs = this.#ports.clock.monotonicMs();
    const proxies = term.tracker.update(state, proxyIds, nowMs);
    const hasProxy = proxies.length > 0 || term.tracker.isPolled;
    if (hasProxy) term.proxyAt = nowMs;
    const isAbsent = sites.length > 0 && nowMs - term.proxyAt > PROXY_STALE_MS;
    const errors = proxies.flatMap(({ report, isStale }) => (isStale ? [] : (report?.errors ?? [])));
    const statusSources = {
      plan: ingress?.plan,
      due: agenda && new Map(agenda.due.map((order) => [order.host, order])),
      orders: sources.records.all("orders"),
      revocations: Map.groupBy(sources.records.all("revocation").values(), ({ host }) => host),
      isOrdering: term.acme.isOrdering,
      routerErrors: new Map(errors.map(({ router, message }) => [router, message])),
      wallMs: sources.wallMs,
    };
    const withBackends = backendProblems(proxies);
    const statuses = sites.map((site) => [site, withBackends(site, statusOf(site, statusSources))] as const);
    const proxyProblems = isAbsent ? [NO_PROXY_TEXT] : problemsOf(proxies, state);
    const stale = proxies.filter(({ isStale }) => isStale);
    const areUp = await Promise.all(stale.map(({ address }) => this.#ports.isReachable(address)));
    const misrouting = stale.filter((_, at) => areUp[at]);
    const account = agenda && term.acme.accountStatus(agenda, sources);
    return { time: sources.wallMs, sites: statuses, proxies, proxyProblems, misrouting, hasProxy, account };
  }
}

/** The time whose routes all responding proxies of the HTTP ingress have loaded. Undefined if there is none. */
export function loadedAtOf(proxies: readonly RunningProxy[]): number | undefined {
  const times = proxies
    .filter(({ service, isStale }) => service === HTTP_INGRESS_ID && !isStale)
    .map(({ report }) => report?.loadedAt ?? 0);
  return times.length === 0 ? undefined : times.reduce((a, b) => Math.min(a, b));
}

function problemsOf(proxies: readonly RunningProxy[], state: ServicesState): readonly string[] {
  const own = proxies.filter(({ service }) => service === HTTP_INGRESS_ID);
  const taken = own.length === 0 ? undefined : agentsWithWebPorts(state);
  const texts = [
    ...proxies.filter(({ isStale }) => isStale).map(staleProxyText),
    ...own.filter(({ agentId }) => taken?.has(agentId)).map(({ host }) => portConflictText(host)),
  ];
  return [...new Set(texts)].sort().slice(0, PROBLEMS_PER_SERVICE_MAX);
}

function* statusWrites({ sites, proxyProblems }: IngressStatus, records: RecordCache): Iterable<Write> {
  const ids = new Set(sites.map(([{ id }]) => id));
  yield ["proxies", "", proxyProblems.length === 0 ? undefined : proxyProblems];
  for (const id of records.all("site").keys()) if (!ids.has(id)) yield ["site", id, undefined];
  for (const [{ id }, status] of sites) yield ["site", id, status];
}
