// The DNS view of the cluster, maintained by applying changes.
import type { Change, FrameworkPlace, HealthChange, MasterPlace, Place } from "./changes.ts";
import { Hosts, type Lookup } from "./hosts.ts";
import type { IpSource } from "./ip-sources.ts";
import { labelOf, labelsOf } from "./labels.ts";
import { namedAgent, namedFramework, namedMaster } from "./named-places.ts";
import { NamedTask, type TaskFacts, type TaskHome } from "./named-task.ts";
import { readTask } from "./read-task.ts";
import type { Named, ZoneRecord } from "./records.ts";
import { ServicesHealth } from "./services-health.ts";
import { type Found, Zone } from "./zone.ts";

export interface NamesOptions {
  readonly ipSources: readonly IpSource[];
  readonly lookup: Lookup;
}

/** An entry of `/v1/enumerate`. */
export interface ListedFramework {
  readonly name: string;
  readonly tasks: Iterable<NamedTask>;
}

export class Names {
  readonly #sources: readonly IpSource[];
  readonly #hosts: Hosts;
  #current: Cluster;
  /** The zone that a full sync is building. */
  #next: Cluster | null = null;
  #changesBefore = 0;
  #isComplete = false;

  constructor({ ipSources, lookup }: NamesOptions) {
    this.#sources = ipSources;
    this.#hosts = new Hosts(lookup, () => this.#current.zone.forgetAnswers());
    this.#current = new Cluster(ipSources, this.#hosts);
  }

  /** Whether a full sync has completed. */
  isComplete(): boolean {
    return this.#isComplete;
  }

  apply(change: Change): void {
    if (change.kind === "begin") {
      this.#next?.close();
      this.#next = new Cluster(this.#sources, this.#hosts);
    } else if (change.kind === "complete") this.#complete();
    else (this.#next ?? this.#current).apply(change);
  }

  find(name: string): Found {
    return this.#current.zone.find(name);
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

interface HeldAgent extends Held {
  readonly id: string;
}

interface Held {
  readonly named: Named;
  readonly addresses: () => readonly string[];
  readonly release: () => void;
}

interface NamedFramework extends TaskHome {
  name: string;
  owner: string;
  readonly tasks: Map<string, NamedTask>;
  place: Held | null;
}

const NOWHERE: readonly string[] = [];

class Cluster {
  readonly zone = new Zone();
  readonly #hosts: Hosts;
  readonly #sources: readonly IpSource[];
  readonly #agents = new Map<string, HeldAgent>();
  readonly #frameworks = new Map<string, NamedFramework>();
  readonly #health = new ServicesHealth();
  #masters: readonly Held[] = [];

  /** @param hosts shared with the previous zone, so that resolved addresses are available immediately */
  constructor(sources: readonly IpSource[], hosts: Hosts) {
    this.#sources = sources;
    this.#hosts = hosts;
  }

  apply(change: Exclude<Change, { kind: "begin" | "complete" }>): void {
    if (change.kind === "task") this.#applyTask(change);
    else if (change.kind === "health") this.#applyHealth(change);
    else if (change.kind === "agent") this.#applyAgent(change.id, change.place);
    else if (change.kind === "framework") this.#applyFramework(change.id, change.info);
    else this.#applyMasters(change.masters);
  }

  listed(): readonly ListedFramework[] {
    return [...this.#frameworks.values()].map(({ name, tasks }) => ({ name, tasks: tasks.values() }));
  }

  /** Called when a newer zone has replaced this one. */
  close(): void {
    const places = [...this.#frameworks.values()].map(({ place }) => place);
    for (const held of [...this.#masters, ...this.#agents.values(), ...places]) held?.release();
  }

  #applyTask({ frameworkId, id, task }: Extract<Change, { kind: "task" }>): void {
    const framework = this.#frameworks.get(frameworkId);
    if (framework === undefined) return;
    const before = framework.tasks.get(id);
    if (before !== undefined) this.zone.remove(before);
    framework.tasks.delete(id);
    const facts = task === null ? null : readTask(task, this.#sources);
    if (task === null || facts === null) return;
    const [agentId, ownFacts] = this.#atAgent(task.agentId, facts);
    const named = new NamedTask(id, agentId, ownFacts, framework);
    framework.tasks.set(id, named);
    this.zone.add(named);
  }

  #applyHealth({ place, instance, ...by }: HealthChange): void {
    for (const id of this.#health.take(place, by, instance)) {
      for (const { tasks } of this.#frameworks.values()) {
        const task = tasks.get(id);
        if (task !== undefined) this.zone.renew(task);
      }
    }
  }

  /** Saves memory by sharing the agent's id and, for most tasks, its addresses. */
  #atAgent(agentId: string, facts: TaskFacts): readonly [string, TaskFacts] {
    const agent = this.#agents.get(agentId);
    const isThere = facts.addresses?.join() === agent?.addresses().join();
    return [agent?.id ?? agentId, isThere ? { ...facts, addresses: null } : facts];
  }

  #applyAgent(id: string, place: Place | null): void {
    const before = this.#agents.get(id);
    const addressesBefore = before?.addresses() ?? NOWHERE;
    if (place === null) this.#agents.delete(id);
    else this.#agents.set(id, { id, ...this.#hold(place.host, (at) => namedAgent(place.port, at)) });
    this.#drop(before);
    // The records of the agent's tasks contain its addresses.
    if (this.#agentAddresses(id).join() !== addressesBefore.join()) this.zone.forgetAnswers();
  }

  #agentAddresses(id: string): readonly string[] {
    return this.#agents.get(id)?.addresses() ?? NOWHERE;
  }

  #applyFramework(id: string, info: FrameworkPlace | null): void {
    const before = this.#frameworks.get(id);
    const placeBefore = before?.place;
    if (info === null) {
      this.#drop(placeBefore);
      for (const task of before?.tasks.values() ?? []) this.zone.remove(task);
      this.#frameworks.delete(id);
      return;
    }
    const { name, owner, host, port } = info;
    const labels = labelsOf(name) || labelOf(id);
    const framework = before?.framework === labels ? before : this.#newFramework(id, labels, before);
    framework.name = name;
    framework.owner = owner;
    framework.place = host === null ? null : this.#hold(host, (at) => namedFramework(labels, port, at));
    this.#drop(placeBefore);
  }

  #newFramework(id: string, labels: string, before: NamedFramework | undefined): NamedFramework {
    const framework: NamedFramework = {
      name: labels,
      owner: "",
      framework: labels,
      tasks: new Map(),
      place: null,
      agentAddresses: (agentId) => this.#agentAddresses(agentId),
      healthOf: (taskId) => this.#health.of(taskId, framework.name, framework.owner),
    };
    this.#frameworks.set(id, framework);
    for (const task of before?.tasks.values() ?? []) this.#move(task, framework);
    return framework;
  }

  #move(task: NamedTask, framework: NamedFramework): void {
    this.zone.remove(task);
    const moved = new NamedTask(task.id, task.agentId, task.facts, framework);
    framework.tasks.set(task.id, moved);
    this.zone.add(moved);
  }

  #applyMasters(masters: readonly MasterPlace[]): void {
    const before = this.#masters;
    this.#masters = masters.map(({ host, port, leads }, number) =>
      this.#hold(host, (at) => namedMaster({ number, port, leads }, at)),
    );
    for (const master of before) this.#drop(master);
  }

  #hold(host: string, name: (addresses: () => readonly string[]) => Named): Held {
    const used = this.#hosts.use(host);
    const named = name(used.addresses);
    this.zone.add(named);
    return { named, ...used };
  }

  /** Call this after acquiring the replacement, so that an unchanged host keeps its resolved addresses. */
  #drop(held: Held | null | undefined): void {
    if (held == null) return;
    this.zone.remove(held.named);
    held.release();
  }
}
