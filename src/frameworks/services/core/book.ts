// The mutable state behind `ServicesState` snapshots. Collections are copy-on-write, so a snapshot never changes and a
// core step copies only the collections that it modifies.
import type { PathId } from "../definitions/types.ts";
import type {
  Delay,
  Deployment,
  Group,
  Instance,
  OfferStatistics,
  RunSpec,
  ServicesState,
  TaskFailure,
} from "../model.ts";
import { SpreadMap } from "./spread-map.ts";

export class Book {
  frameworkId: string | undefined;
  readonly groups = new SharedMap<PathId, Group>();
  readonly specs = new SharedMap<PathId, RunSpec>();
  readonly versions = new SharedMap<PathId, ReadonlyMap<string, RunSpec>>();
  readonly instances = new SpreadMap<Instance>();
  readonly instancesOf = new SharedMap<PathId, ReadonlySet<string>>();
  readonly deployments = new SharedMap<string, Deployment>();
  readonly delays = new SharedMap<PathId, Delay>();
  readonly lastFailures = new SharedMap<PathId, TaskFailure>();
  /** Nested maps and sets that are in no snapshot and can be modified in place. */
  private own = new WeakSet<object>();

  snapshot(offers: ReadonlyMap<PathId, OfferStatistics>): ServicesState {
    this.own = new WeakSet();
    return {
      ...(this.frameworkId === undefined ? {} : { frameworkId: this.frameworkId }),
      wanted: { groups: this.groups.seen(), specs: this.specs.seen() },
      versions: this.versions.seen(),
      instances: this.instances.seen(),
      instancesOf: this.instancesOf.seen(),
      deployments: this.deployments.seen(),
      delays: this.delays.seen(),
      lastFailures: this.lastFailures.seen(),
      offers,
    };
  }

  putInstance(instance: Instance): void {
    if (!this.instances.has(instance.id)) this.members(instance.specId).add(instance.id);
    this.instances.set(instance.id, instance);
  }

  deleteInstance({ id, specId }: Instance): void {
    this.instances.delete(id);
    const members = this.members(specId);
    members.delete(id);
    if (members.size === 0) this.instancesOf.delete(specId);
  }

  /** Adds the version as the newest, or moves it to the end. */
  putVersion(id: PathId, version: string, spec: RunSpec): void {
    const known = this.versions.get(id);
    const versions =
      known !== undefined && this.own.has(known) ? (known as Map<string, RunSpec>) : new Map(known);
    versions.delete(version);
    versions.set(version, spec);
    this.own.add(versions);
    this.versions.set(id, versions);
  }

  /** Keeps the version's position. */
  replaceVersion(id: PathId, version: string, spec: RunSpec): void {
    this.versions.set(id, new Map(this.versions.get(id)).set(version, spec));
  }

  deleteVersion(id: PathId, version: string): void {
    const versions = new Map(this.versions.get(id));
    versions.delete(version);
    if (versions.size === 0) this.versions.delete(id);
    else this.versions.set(id, versions);
  }

  private members(specId: PathId): Set<string> {
    const known = this.instancesOf.get(specId);
    if (known !== undefined && this.own.has(known)) return known as Set<string>;
    const members = new Set(known);
    this.own.add(members);
    this.instancesOf.set(specId, members);
    return members;
  }
}

/** A map that copies itself on the first write after a snapshot. */
export class SharedMap<Key, Value> {
  private map = new Map<Key, Value>();
  private isSeen = false;

  get size(): number {
    return this.map.size;
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  has(key: Key): boolean {
    return this.map.has(key);
  }

  keys(): IterableIterator<Key> {
    return this.map.keys();
  }

  values(): IterableIterator<Value> {
    return this.map.values();
  }

  set(key: Key, value: Value): void {
    this.mine().set(key, value);
  }

  delete(key: Key): void {
    if (this.map.has(key)) this.mine().delete(key);
  }

  /** Returns a view that later writes do not affect. */
  seen(): ReadonlyMap<Key, Value> {
    this.isSeen = true;
    return this.map;
  }

  private mine(): Map<Key, Value> {
    if (this.isSeen) this.map = new Map(this.map);
    this.isSeen = false;
    return this.map;
  }
}
