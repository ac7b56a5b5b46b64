// The list of Kubernetes clusters and the addresses of their API servers. Every services process watches it.

import { chargeTo } from "../../../kernel/declarations/entry.ts";
import { declareGauges, declareObject } from "../../../kernel/declarations/objects.ts";
import type { Clock } from "../../../kernel/ports.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { RequestError } from "../../runtime/errors.ts";
import { STORE_RETRY_MS } from "../../runtime/limits.ts";
import type { KeyStore, StoreChange, StoreEntry, StoreWatchEvent } from "../../sdk/index.ts";
import { pathOfCluster } from "../api/authorization.ts";
import type { KubernetesSummary } from "../core/summary.ts";
import { SUMMARY_KEY_PREFIX } from "../core/summary.ts";
import type { ClusterSpec } from "../model.ts";

export const REGISTRY_STORE = "kubernetes";
const CLUSTER_PREFIX = "cluster/";
const API_SERVERS_PREFIX = "api-servers/";
const GATEWAYS_PREFIX = "gateways/";
const KUBECONFIG_PREFIX = "kubeconfig/";
const GRANTS_PREFIX = "grants/";

export interface ClusterRecord {
  readonly spec: ClusterSpec;
  /** Set once the deletion has started. */
  readonly deletion?: { readonly volumes: boolean };
}

/** The right of one user or token to use its kubeconfigs. */
export interface Grant {
  readonly id: string;
  /** See `Rights.holder`. */
  readonly holder: object;
  readonly expiresAtMs: number;
}

export interface Grants {
  readonly valid: readonly Grant[];
  /** Counts the grants that have ended before their expiry. */
  readonly revocations: number;
}

export interface RegistryOptions {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly onChange: () => void;
  readonly onError: (error: unknown) => void;
}

export class Registry {
  readonly #options: RegistryOptions;
  readonly #stopping: AbortController = new AbortController();
  readonly #entries = new Map<string, StoreEntry>();
  #revision = -1;

  constructor(options: RegistryOptions) {
    this.#options = options;
  }

  /** @throws FrameworkError if the watch has delivered nothing yet and the store cannot be read */
  async loaded(): Promise<void> {
    if (this.#revision < 0) await this.#read();
  }

  get clusters(): readonly ClusterRecord[] {
    const keys = [...this.#entries.keys()].filter((key) => key.startsWith(CLUSTER_PREFIX));
    return keys.sort().flatMap((key) => this.#get<ClusterRecord>(key) ?? []);
  }

  find(name: string): ClusterRecord | undefined {
    return this.#get(CLUSTER_PREFIX + name);
  }

  apiServersOf(name: string): readonly string[] {
    return this.#get(API_SERVERS_PREFIX + name) ?? [];
  }

  /** `host:port` of the services processes that have served the cluster. */
  gatewaysOf(name: string): readonly string[] {
    return this.#get(GATEWAYS_PREFIX + name) ?? [];
  }

  /** @returns false if another process has changed the list */
  setGateways(name: string, gateways: readonly string[]): Promise<boolean> {
    const key = GATEWAYS_PREFIX + name;
    const expect = { [key]: this.#entries.get(key)?.version ?? 0 };
    return this.#change(name, { put: { [key]: JSON.stringify(gateways) }, expect });
  }

  grantsOf(name: string): Grants {
    return this.#get(GRANTS_PREFIX + name) ?? { valid: [], revocations: 0 };
  }

  setGrants(name: string, grants: Grants): Promise<boolean> {
    return this.#change(name, { put: { [GRANTS_PREFIX + name]: JSON.stringify(grants) } });
  }

  /** Watches the store until `stop`. */
  async run(): Promise<void> {
    const { store, clock, onError } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        for await (const event of store.watch("", undefined, signal)) this.#apply(event);
      } catch (error) {
        onError(error);
        await new Promise<void>((resolve) => clock.after(STORE_RETRY_MS, resolve));
      }
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** @returns false if the cluster has changed in the meantime */
  put(record: ClusterRecord, onBehalfOf: readonly UserRequest[]): Promise<boolean> {
    const { name, role, etcd } = record.spec;
    const value = JSON.stringify(record);
    const declares = { ...chargeTo(role).declares, ...declareObject("kubernetes-cluster", name) };
    const put = {
      [CLUSTER_PREFIX + name]: { value, declares, ...(etcd?.key !== undefined && { secret: true as const }) },
    };
    return this.#change(name, { put, onBehalfOf, useReserve: record.deletion !== undefined });
  }

  setApiServers(name: string, servers: readonly string[]): Promise<boolean> {
    return this.#change(name, { put: { [API_SERVERS_PREFIX + name]: JSON.stringify(servers) } });
  }

  /** Writes only a change. The declaration lets the namespace's members see the summary. */
  async publishSummary(spec: ClusterSpec, summary: KubernetesSummary): Promise<void> {
    const [key, value] = [SUMMARY_KEY_PREFIX + spec.name, JSON.stringify(summary)];
    if (this.find(spec.name) === undefined || this.#entries.get(key)?.value === value) return;
    const { store } = summary;
    const declares = {
      paths: [pathOfCluster(spec)],
      ...declareObject("kubernetes-cluster", spec.name),
      ...declareGauges(
        store === null ? {} : { "store-used-mb": store.usedMb, "store-quota-mb": store.quotaMb },
      ),
    };
    await this.#change(spec.name, { put: { [key]: { value, declares } } });
  }

  /** An audit entry needs a change of the store. */
  recordKubeconfig(name: string, user: string, onBehalfOf: readonly UserRequest[]): Promise<boolean> {
    return this.#change(name, { put: { [KUBECONFIG_PREFIX + name]: JSON.stringify(user) }, onBehalfOf });
  }

  remove(name: string): Promise<boolean> {
    const keys = [
      CLUSTER_PREFIX,
      API_SERVERS_PREFIX,
      GATEWAYS_PREFIX,
      KUBECONFIG_PREFIX,
      GRANTS_PREFIX,
      SUMMARY_KEY_PREFIX,
    ].map((prefix) => prefix + name);
    return this.#change(name, { delete: keys });
  }

  /** Reads the store afterwards, so that the next request sees the change even if the watch is behind. */
  async #change(name: string, change: StoreChange): Promise<boolean> {
    const { store } = this.#options;
    const key = CLUSTER_PREFIX + name;
    const expect = { ...change.expect, [key]: this.#entries.get(key)?.version ?? 0 };
    const result = await store.change({ useReserve: true, ...change, expect });
    if (!result.ok && result.error.kind === "too-large") throw new RequestError(507, result.error.message);
    await this.#read();
    return result.ok;
  }

  async #read(): Promise<void> {
    const listing = await this.#options.store.list();
    if (listing.revision > this.#revision) this.#apply({ kind: "listing", ...listing });
  }

  #apply(event: StoreWatchEvent): void {
    // A listing from the watch can be older, after the masters were restored from a backup.
    if (event.kind === "changed" && event.revision <= this.#revision) return;
    this.#revision = event.revision;
    if (event.kind === "listing") this.#entries.clear();
    else for (const key of event.deleted) this.#entries.delete(key);
    for (const entry of event.kind === "listing" ? event.entries : event.put)
      this.#entries.set(entry.key, entry);
    this.#options.onChange();
  }

  #get<Value>(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    return entry === undefined ? undefined : (JSON.parse(entry.value) as Value);
  }
}
