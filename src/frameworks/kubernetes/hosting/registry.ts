// The list of Kubernetes clusters and the addresses of their API servers. Every services process watches it.

import { delay } from "../../../kernel/concurrency/timers.ts";
import { chargeTo } from "../../../kernel/declarations/entry.ts";
import { declareGauges, declareObject } from "../../../kernel/declarations/objects.ts";
import { isSkipDue, type Skip, withSkip } from "../../../kernel/declarations/skips.ts";
import type { Clock } from "../../../kernel/ports.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import { RequestError } from "../../runtime/errors.ts";
import { encodeFaults, FAULTS_KEY } from "../../runtime/faults.ts";
import { STORE_RETRY_MS, UNREADABLE_LISTED_MAX } from "../../runtime/limits.ts";
import {
  describeRecord,
  encodeRecord,
  splitKey,
  tryDecode,
  UNKNOWN_FORMAT,
} from "../../runtime/records/codec.ts";
import { REMEDY_HINT, type Unreadable } from "../../runtime/records/quarantine.ts";
import { findUnreadable, formatFor } from "../../runtime/records/term-records.ts";
import type { KeyStore, StoreChange, StoreEntry, StoreWatchEvent } from "../../sdk/index.ts";
import { pathOfCluster } from "../api/authorization.ts";
import type { KubernetesSummary } from "../core/summary.ts";
import { SUMMARY_KEY_PREFIX } from "../core/summary.ts";
import type { ClusterSpec } from "../model.ts";
import {
  type ClusterRecord,
  type Grants,
  REGISTRY_RECORDS,
  type RegistryRecords,
} from "../records/registry.ts";

export const REGISTRY_STORE = "kubernetes";
const CLUSTER_PREFIX = "cluster/";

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
  #format: number = UNKNOWN_FORMAT;
  #unreadable: readonly Unreadable[] = [];

  constructor(options: RegistryOptions) {
    this.#options = options;
  }

  /** @throws FrameworkError if the watch has delivered nothing yet and the store cannot be read */
  async loaded(): Promise<void> {
    if (this.#revision < 0) await this.#read();
  }

  get clusters(): readonly ClusterRecord[] {
    const keys = [...this.#entries.keys()].filter((key) => key.startsWith(CLUSTER_PREFIX));
    return keys.sort().flatMap((key) => this.find(key.slice(CLUSTER_PREFIX.length)) ?? []);
  }

  /** Set while the address ranges or ports of some cluster are unknown, so that none may be given away. */
  get unknownRanges(): RequestError | undefined {
    return this.#refusal((key) => ["cluster", "claims"].includes(splitKey(key)[0]));
  }

  /** Lists the unreadable records as problems. Only the leader may call it, because a standby may be of another release. */
  async reportUnreadable(): Promise<void> {
    const listed = this.#unreadable.slice(0, UNREADABLE_LISTED_MAX);
    const value = encodeFaults(
      undefined,
      listed.map(({ key, reason }) => ({ key, reason, owners: [splitKey(key)[1]] })),
    );
    const stored = this.#entries.get(FAULTS_KEY);
    if (value === stored?.value) return;
    const change = value === undefined ? { delete: [FAULTS_KEY] } : { put: { [FAULTS_KEY]: value } };
    await this.#options.store.change({
      ...change,
      expect: { [FAULTS_KEY]: stored?.version ?? 0 },
      useReserve: true,
    });
  }

  find(name: string): ClusterRecord | undefined {
    return this.#get("cluster", name);
  }

  apiServersOf(name: string): readonly string[] {
    return this.#get("api-servers", name) ?? [];
  }

  /** `host:port` of the services processes that have served the cluster. */
  gatewaysOf(name: string): readonly string[] {
    return this.#get("gateways", name) ?? [];
  }

  /** @returns false if another process has changed the list */
  setGateways(name: string, gateways: readonly string[]): Promise<boolean> {
    const key = `gateways/${name}`;
    const expect = { [key]: this.#entries.get(key)?.version ?? 0 };
    return this.#set("gateways", name, gateways, { expect });
  }

  grantsOf(name: string): Grants {
    return this.#get("grants", name) ?? { valid: [], revocations: 0 };
  }

  setGrants(name: string, grants: Grants): Promise<boolean> {
    return this.#set("grants", name, grants);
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
        await delay(clock, STORE_RETRY_MS);
      }
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** @returns false if the cluster has changed in the meantime */
  put(record: ClusterRecord, onBehalfOf: readonly UserRequest[]): Promise<boolean> {
    const { name, role, etcd } = record.spec;
    const value = this.#encode("cluster", name, record);
    const declares = { ...chargeTo(role).declares, ...declareObject("kubernetes-cluster", name) };
    const put = {
      [CLUSTER_PREFIX + name]: { value, declares, ...(etcd?.key !== undefined && { secret: true as const }) },
    };
    return this.#change(name, { put, onBehalfOf, useReserve: record.deletion !== undefined });
  }

  setApiServers(name: string, servers: readonly string[]): Promise<boolean> {
    return this.#set("api-servers", name, servers);
  }

  /**
   * Writes only a change. The declaration lets the namespace's members see the summary.
   * @param skipped is added to the stored skips
   */
  async publishSummary(
    spec: ClusterSpec,
    current: KubernetesSummary,
    skipped: readonly Skip[] = [],
  ): Promise<void> {
    let skips = this.#get("summary", spec.name)?.skips;
    for (const skip of skipped) if (isSkipDue(skips, skip)) skips = withSkip(skips, skip);
    const summary = { ...current, ...(skips && { skips }) };
    const key = SUMMARY_KEY_PREFIX + spec.name;
    const value = this.#encode("summary", spec.name, summary);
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
    return this.#set("kubeconfig", name, user, { onBehalfOf });
  }

  remove(name: string): Promise<boolean> {
    const keys = Object.keys(REGISTRY_RECORDS).map((kind) => `${kind}/${name}`);
    return this.#change(name, { delete: keys });
  }

  /** Reads the store afterwards, so that the next request sees the change even if the watch is behind. */
  async #change(name: string, change: StoreChange): Promise<boolean> {
    const { store } = this.#options;
    const key = CLUSTER_PREFIX + name;
    const keys = [key, ...Object.keys(change.put ?? {}), ...(change.delete ?? [])];
    const refusal = this.#refusal((each) => keys.includes(each));
    if (refusal !== undefined) throw refusal;
    const expect = { ...change.expect, [key]: this.#entries.get(key)?.version ?? 0 };
    const result = await store.change({ useReserve: true, ...change, expect });
    if (!result.ok && result.error.kind === "too-large") throw new RequestError(507, result.error.message);
    await this.#read();
    return result.ok;
  }

  async #read(): Promise<void> {
    this.#format = await formatFor(this.#options.store, REGISTRY_RECORDS);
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
    this.#unreadable = findUnreadable(REGISTRY_RECORDS, [...this.#entries.values()]);
    this.#options.onChange();
  }

  #refusal(isAffected: (key: string) => boolean): RequestError | undefined {
    const record = this.#unreadable.find(({ key }) => isAffected(key));
    return record && new RequestError(500, `${describeRecord(REGISTRY_STORE, record)}. ${REMEDY_HINT}`);
  }

  /** An unreadable record counts as missing, so its cluster is not served. The cluster's tasks keep running. */
  #get<Kind extends keyof RegistryRecords>(kind: Kind, name: string): RegistryRecords[Kind] | undefined {
    return tryDecode(REGISTRY_RECORDS[kind], this.#entries.get(`${kind}/${name}`)?.value);
  }

  #encode<Kind extends keyof RegistryRecords>(
    kind: Kind,
    name: string,
    value: RegistryRecords[Kind],
  ): string {
    return encodeRecord(REGISTRY_RECORDS[kind], `${kind}/${name}`, value, this.#format);
  }

  #set<Kind extends keyof RegistryRecords>(
    kind: Kind,
    name: string,
    value: RegistryRecords[Kind],
    change: StoreChange = {},
  ): Promise<boolean> {
    return this.#change(name, { ...change, put: { [`${kind}/${name}`]: this.#encode(kind, name, value) } });
  }
}
