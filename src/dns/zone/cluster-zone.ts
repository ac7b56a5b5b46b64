// The DNS view of the cluster, maintained by applying changes.
import type { FrameworkAddress, HealthChange, HostPort, MasterAddress, ZoneChange } from "../changes.ts";
import type { IpSource } from "../ip-sources.ts";
import { DeclaredHealth } from "./declared-health.ts";
import { HostCache, type Lookup } from "./host-cache.ts";
import { agentRecords, frameworkRecords, masterRecords } from "./host-records.ts";
import { toLabel, toLabels } from "./labels.ts";
import { readTask } from "./read-task.ts";
import type { RecordSource, ZoneRecord } from "./records.ts";
import { type DnsTaskInfo, type TaskContext, TaskRecords } from "./task-records.ts";
import { VirtualAddressRecords } from "./virtual-addresses.ts";
import { type LookupResult, Zone } from "./zone.ts";

export interface ClusterZoneOptions {
  readonly ipSources: readonly IpSource[];
  readonly lookup: Lookup;
}

/** An entry of `/v1/enumerate`. */
export interface ListedFramework {
  readonly name: string;
  readonly tasks: Iterable<TaskRecords>;
}

export class ClusterZone {
  readonly #sources: readonly IpSource[];
  readonly #hosts: HostCache;
  #current: ZoneGeneration;
  /** The zone that a full sync is building. */
  #next: ZoneGeneration | null = null;
  #changesBefore = 0;
  #isComplete = false;

  constructor({ ipSources, lookup }: ClusterZoneOptions) {
    this.#sources = ipSources;
    this.#hosts = new HostCache(lookup, () => this.#current.zone.invalidateCache());
    this.#current = new ZoneGeneration(ipSources, this.#hosts);
  }

  /** Whether a full sync has completed. */
  isComplete(): boolean {
    return this.#isComplete;
  }

  isOutdated(): boolean {
    return this.#current.isOutdated;
  }

  apply(change: ZoneChange): void {
    if (change.kind === "begin") {
      this.#next?.close();
      this.#next = new ZoneGeneration(this.#sources, this.#hosts);
    } else if (change.kind === "complete") this.#complete();
    else (this.#next ?? this.#current).apply(change);
  }

  find(name: string): LookupResult {
    return this.#current.virtualAddresses.findService(name) ?? this.#current.zone.find(name);
  }

  /** @param name relative to the domain of VIPs */
  findVip(name: string): LookupResult {
    return this.#current.virtualAddresses.findVip(name);
  }

  /** A counter that increases with every change. */
  changes(): number {
    return this.#changesBefore + this.#current.zone.changes();
  }

  frameworks(): readonly ListedFramework[] {
    return this.#current.listed();
  }

  /** Each name with its records. */
  all(): Iterable<readonly [string, readonly ZoneRecord[]]> {
    return this.#current.zone.all();
  }

  close(): void {
    this.#hosts.close();
  }

  #complete(): void {
    if (this.#next === null) return;
    this.#changesBefore = this.changes();
    this.#current.close();
    this.#current = this.#next;
    this.#next = null;
    this.#isComplete = true;
  }
}

interface AgentEntry extends HostEntry {
  readonly id: string;
}

interface HostEntry {
  readonly source: RecordSource;
  readonly addresses: () => readonly string[];
  readonly release: () => void;
}

interface FrameworkEntry extends TaskContext {
  name: string;
  owner: string;
  readonly tasks: Map<string, TaskRecords>;
  hostEntry: HostEntry | null;
}

const NO_ADDRESSES: readonly string[] = [];

class ZoneGeneration {
  isOutdated = false;
  readonly zone = new Zone();
  readonly virtualAddresses = new VirtualAddressRecords(this.zone);
  readonly #hosts: HostCache;
  readonly #sources: readonly IpSource[];
  readonly #agents = new Map<string, AgentEntry>();
  readonly #frameworks = new Map<string, FrameworkEntry>();
  readonly #health = new DeclaredHealth();
  #masters: readonly HostEntry[] = [];

  /** @param hosts shared with the previous zone, so that resolved addresses are available immediately */
  constructor(sources: readonly IpSource[], hosts: HostCache) {
    this.#sources = sources;
    this.#hosts = hosts;
  }

  apply(change: Exclude<ZoneChange, { kind: "begin" | "complete" }>): void {
    if (change.kind === "task") this.#applyTask(change);
    else if (change.kind === "health") this.#applyHealth(change);
    else if (change.kind === "virtual-address") this.virtualAddresses.set(change.name, change.address);
    else if (change.kind === "agent") this.#applyAgent(change.id, change.address);
    else if (change.kind === "framework") this.#applyFramework(change.id, change.info);
    else {
      this.isOutdated = change.isOutdated === true;
      this.#applyMasters(change.masters);
    }
  }

  listed(): readonly ListedFramework[] {
    return [...this.#frameworks.values()].map(({ name, tasks }) => ({ name, tasks: tasks.values() }));
  }

  /** Called when a newer zone has replaced this one. */
  close(): void {
    const hostEntries = [...this.#frameworks.values()].map(({ hostEntry }) => hostEntry);
    for (const entry of [...this.#masters, ...this.#agents.values(), ...hostEntries]) entry?.release();
  }

  #applyTask({ frameworkId, id, task }: Extract<ZoneChange, { kind: "task" }>): void {
    const framework = this.#frameworks.get(frameworkId);
    if (framework === undefined) return;
    const previous = framework.tasks.get(id);
    if (previous !== undefined) this.zone.remove(previous);
    framework.tasks.delete(id);
    const info = task === null ? null : readTask(task, this.#sources);
    if (task === null || info === null) return;
    const [agentId, compactInfo] = this.#shareWithAgent(task.agentId, info);
    const source = new TaskRecords(id, agentId, compactInfo, framework);
    framework.tasks.set(id, source);
    this.zone.add(source);
  }

  #applyHealth(change: HealthChange): void {
    for (const id of this.#health.update(change)) {
      for (const { tasks } of this.#frameworks.values()) {
        const task = tasks.get(id);
        if (task !== undefined) this.zone.refresh(task);
      }
    }
  }

  /** Saves memory by sharing the agent's id and, for most tasks, its addresses. */
  #shareWithAgent(agentId: string, info: DnsTaskInfo): readonly [string, DnsTaskInfo] {
    const agent = this.#agents.get(agentId);
    const usesAgentAddress = info.addresses?.join() === agent?.addresses().join();
    return [agent?.id ?? agentId, usesAgentAddress ? { ...info, addresses: null } : info];
  }

  #applyAgent(id: string, address: HostPort | null): void {
    const previous = this.#agents.get(id);
    const addressesBefore = previous?.addresses() ?? NO_ADDRESSES;
    if (address === null) this.#agents.delete(id);
    else this.#agents.set(id, { id, ...this.#addHost(address.host, (at) => agentRecords(address.port, at)) });
    this.#removeHost(previous);
    // The records of the agent's tasks contain its addresses.
    if (this.#agentAddresses(id).join() !== addressesBefore.join()) this.zone.invalidateCache();
  }

  #agentAddresses(id: string): readonly string[] {
    return this.#agents.get(id)?.addresses() ?? NO_ADDRESSES;
  }

  #applyFramework(id: string, info: FrameworkAddress | null): void {
    const previous = this.#frameworks.get(id);
    const previousHostEntry = previous?.hostEntry;
    if (info === null) {
      this.#removeHost(previousHostEntry);
      for (const task of previous?.tasks.values() ?? []) this.zone.remove(task);
      this.#frameworks.delete(id);
      return;
    }
    const { name, owner, host, port } = info;
    const labels = toLabels(name) || toLabel(id);
    const framework = previous?.framework === labels ? previous : this.#newFramework(id, labels, previous);
    framework.name = name;
    framework.owner = owner;
    framework.hostEntry =
      host === null ? null : this.#addHost(host, (at) => frameworkRecords(labels, port, at));
    this.#removeHost(previousHostEntry);
  }

  #newFramework(id: string, labels: string, previous: FrameworkEntry | undefined): FrameworkEntry {
    const framework: FrameworkEntry = {
      name: labels,
      owner: "",
      framework: labels,
      tasks: new Map(),
      hostEntry: null,
      agentAddresses: (agentId) => this.#agentAddresses(agentId),
      healthOf: (taskId) => this.#health.healthOf(taskId, framework.name, framework.owner),
    };
    this.#frameworks.set(id, framework);
    for (const task of previous?.tasks.values() ?? []) this.#move(task, framework);
    return framework;
  }

  #move(task: TaskRecords, framework: FrameworkEntry): void {
    this.zone.remove(task);
    const moved = new TaskRecords(task.id, task.agentId, task.info, framework);
    framework.tasks.set(task.id, moved);
    this.zone.add(moved);
  }

  #applyMasters(masters: readonly MasterAddress[]): void {
    const previous = this.#masters;
    this.#masters = masters.map(({ host, port, isLeader }, number) =>
      this.#addHost(host, (at) => masterRecords({ number, port, isLeader }, at)),
    );
    for (const master of previous) this.#removeHost(master);
  }

  #addHost(host: string, name: (addresses: () => readonly string[]) => RecordSource): HostEntry {
    const used = this.#hosts.acquire(host);
    const source = name(used.addresses);
    this.zone.add(source);
    return { source, ...used };
  }

  /** Call this after acquiring the replacement, so that an unchanged host keeps its resolved addresses. */
  #removeHost(entry: HostEntry | null | undefined): void {
    if (entry == null) return;
    this.zone.remove(entry.source);
    entry.release();
  }
}
