// The ACME work of a leader, against the mock of Boulder, in virtual time.
import { setImmediate } from "node:timers/promises";
import type { PlatformClock } from "../../../../../src/frameworks/sdk/index.ts";
import { certificateWrites } from "../../../../../src/frameworks/services/ingress/acme/cleanup.ts";
import { createIssuer } from "../../../../../src/frameworks/services/ingress/acme/issuer.ts";
import type { AcmePorts } from "../../../../../src/frameworks/services/ingress/acme/ports.ts";
import { requestWrites } from "../../../../../src/frameworks/services/ingress/acme/revocation.ts";
import { AcmeWorker } from "../../../../../src/frameworks/services/ingress/acme/worker.ts";
import { createKey, type Issuer } from "../../../../../src/frameworks/services/ingress/http/acme.ts";
import { CertificateCache } from "../../../../../src/frameworks/services/ingress/http/certificate.ts";
import { planCertificates } from "../../../../../src/frameworks/services/ingress/http/certificate-plan.ts";
import type { IngressSettings } from "../../../../../src/frameworks/services/ingress/http/proxy-spec.ts";
import { RecordCache } from "../../../../../src/frameworks/services/ingress/http/record-cache.ts";
import { NEXT_KEY } from "../../../../../src/frameworks/services/ingress/http/records.ts";
import type { Site } from "../../../../../src/frameworks/services/ingress/http/sites.ts";
import { statusOf } from "../../../../../src/frameworks/services/ingress/http/status.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { Boulder, MINUTE } from "./boulder.ts";

export const START = Date.UTC(2030, 0, 1);
export const HOST = "a.example.com";

export function site(host: string, fields: Partial<Site> = {}): Site {
  const defaults = {
    namespace: "shop",
    changedAt: 0,
    routers: new Map(),
    errors: [],
    secret: undefined,
    services: [],
    hasHealthCheck: false,
  };
  return { id: `/shop/${host}`, hosts: [host], ...defaults, ...fields };
}

export class AcmeWorld {
  now = START;
  sites = [site(HOST)];
  settings: IngressSettings = {
    acme: "ops@shop.test",
    acmeDirectory: "https://boulder.invalid/directory",
  };
  /** What a probe finds. */
  isReached = false;
  /** The client's waits, which pass at once. */
  readonly waits: number[] = [];
  readonly store = new MemoryStore();
  readonly boulder = new Boulder(() => this.now);
  readonly #running = new Set<Promise<unknown>>();
  readonly #parse = new CertificateCache().parse;
  readonly #ports: AcmePorts;
  #worker: AcmeWorker;
  #records: RecordCache | undefined;

  constructor(overrides: Partial<Issuer> = {}) {
    const clock: PlatformClock = {
      wallMs: () => this.now,
      monotonicMs: () => this.now,
      after: (delayMs, action) => {
        this.waits.push(delayMs);
        this.now += delayMs;
        action();
        return { cancel() {} };
      },
    };
    const tracked = Object.entries({ ...createIssuer(() => this.boulder.fetch, clock), ...overrides }).map(
      ([name, operation]) => [
        name,
        (...args: unknown[]) => this.#track(Reflect.apply(operation, null, args)),
      ],
    );
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    this.#ports = { issuer: Object.fromEntries(tracked), probe: async () => this.isReached, clock, logger };
    this.#worker = new AcmeWorker(this.#ports);
  }

  #track(response: Promise<unknown>): Promise<unknown> {
    this.#running.add(response);
    return response;
  }

  failOver(): void {
    this.#worker = new AcmeWorker(this.#ports);
    this.#records = undefined;
  }

  async #view() {
    this.#records ??= await RecordCache.load(this.store);
    const records = this.#records;
    const sources = { records, parse: this.#parse, secret: () => undefined, wallMs: this.now };
    const plan = planCertificates(this.sites, undefined, sources);
    return { records, sources, plan, agenda: this.#worker.agendaOf(this.settings, plan, sources) };
  }

  /** One reconciliation. @returns whether it has sent a request or changed a record */
  async step(survives = true): Promise<boolean> {
    const { revision } = await this.store.list();
    const { records, sources, plan, agenda } = await this.#view();
    await records.write([...certificateWrites(plan, sources)]);
    await this.#worker.start(agenda, sources, { addresses: [], loadedAt: Infinity });
    const responses = await Promise.all(this.#running);
    this.#running.clear();
    await setImmediate();
    if (survives) await this.#worker.storeOutcomes(records);
    else this.failOver();
    return responses.length > 0 || revision !== (await this.store.list()).revision;
  }

  async settle(): Promise<void> {
    while (await this.step());
  }

  async run(durationMs: number, stepMs = MINUTE): Promise<void> {
    for (const end = this.now + durationMs; this.now < end; this.now += stepMs) await this.settle();
  }

  async renew(isLeaked = false): Promise<void> {
    const { records } = await this.#view();
    const directory = this.settings.acmeDirectory ?? "";
    await records.write([...requestWrites({ host: HOST, namespace: "shop", directory, isLeaked }, records)]);
  }

  async replaceKey(): Promise<void> {
    await (await this.#view()).records.write([["account", NEXT_KEY, createKey()]]);
  }

  async accountStatus() {
    const { agenda, sources } = await this.#view();
    return agenda && this.#worker.accountStatus(agenda, sources);
  }

  /** The index, among Boulder's certificates, of the one that the proxies get. */
  async served(host = HOST): Promise<number> {
    const chain = (await this.#view()).plan.hosts.get(host)?.certificate?.chain ?? "";
    return this.boulder.issued.findIndex(({ x509 }) => chain.startsWith(x509.toString()));
  }

  async status(host = HOST) {
    const { records, plan, agenda } = await this.#view();
    return statusOf(site(host), {
      plan,
      due: new Map(agenda?.due.map((order) => [order.host, order])),
      orders: records.all("orders"),
      revocations: Map.groupBy(records.all("revocation").values(), (each) => each.host),
      isOrdering: this.#worker.isOrdering,
      routerErrors: new Map(),
      wallMs: this.now,
    });
  }

  /** What `tepui why` and a deployment print. */
  async problems(host = HOST): Promise<string> {
    const { problems } = await this.status(host);
    return problems.map(({ severity, message }) => `${severity}: ${message}`).join("\n");
  }

  /** When Boulder has accepted orders. */
  minutes(): readonly number[] {
    return this.boulder.orders.map(({ at }) => Math.round((at - START) / MINUTE));
  }
}
