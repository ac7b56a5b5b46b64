// The mutable state behind `ServicesState` snapshots. Collections are copy-on-write, so a snapshot never changes and a
// core step copies only the collections that it modifies.

import type { PathId } from "../../../shared/definitions/types.ts";
import type {
  Delay,
  Deployment,
  Group,
  Instance,
  OfferStatistics,
  RunSpec,
  ServicesState,
  TaskFailure,
} from "../../model.ts";
import type { Release } from "../applications/model.ts";
import { ShardedMap } from "./sharded-map.ts";

export class MutableState {
  frameworkId: string | undefined;
  readonly groups = new CopyOnWriteMap<PathId, Group>();
  readonly specs = new CopyOnWriteMap<PathId, RunSpec>();
  readonly versions = new CopyOnWriteMap<PathId, ReadonlyMap<string, RunSpec>>();
  readonly instances = new ShardedMap<Instance>();
  readonly instancesOf = new CopyOnWriteMap<PathId, ReadonlySet<string>>();
  readonly deployments = new CopyOnWriteMap<string, Deployment>();
  readonly applications = new CopyOnWriteMap<PathId, readonly Release[]>();
  readonly delays = new CopyOnWriteMap<PathId, Delay>();
  readonly lastFailures = new CopyOnWriteMap<PathId, TaskFailure>();
  readonly deferred = new CopyOnWriteMap<PathId, number>();
  /** Nested maps and sets that are in no snapshot and can be modified in place. */
  private unshared = new WeakSet<object>();
  /** The results of `listInstances`, which a convergence and a statement of demand each need several times. */
  private readonly lists = new Map<PathId, readonly Instance[]>();

  snapshot(offers: ReadonlyMap<PathId, OfferStatistics>): ServicesState {
    this.unshared = new WeakSet();
    return {
      ...(this.frameworkId === undefined ? {} : { frameworkId: this.frameworkId }),
      desired: { groups: this.groups.snapshot(), specs: this.specs.snapshot() },
      versions: this.versions.snapshot(),
      instances: this.instances.snapshot(),
      instancesOf: this.instancesOf.snapshot(),
      deployments: this.deployments.snapshot(),
      applications: this.applications.snapshot(),
      delays: this.delays.snapshot(),
      lastFailures: this.lastFailures.snapshot(),
      deferred: this.deferred.snapshot(),
      offers,
    };
  }

  listInstances(specId: PathId): readonly Instance[] {
    const known = this.lists.get(specId);
    if (known !== undefined) return known;
    const list: Instance[] = [];
    for (const id of this.instancesOf.get(specId) ?? []) {
      const instance = this.instances.get(id);
      if (instance !== undefined) list.push(instance);
    }
    if (list.length > 0) this.lists.set(specId, list);
    return list;
  }

  putInstance(instance: Instance): void {
    this.lists.delete(instance.specId);
    if (!this.instances.has(instance.id)) this.writableInstanceIds(instance.specId).add(instance.id);
    this.instances.set(instance.id, instance);
  }

  deleteInstance({ id, specId }: Instance): void {
    this.lists.delete(specId);
    this.instances.delete(id);
    const ids = this.writableInstanceIds(specId);
    ids.delete(id);
    if (ids.size === 0) this.instancesOf.delete(specId);
  }

  /** Adds the version as the newest, or moves it to the end. */
  /** The version becomes the last of the history, unless it `keepsPlace`. */
  putVersion(id: PathId, version: string, spec: RunSpec, { keepsPlace = false } = {}): void {
    const existing = this.versions.get(id);
    const versions =
      existing !== undefined && this.unshared.has(existing)
        ? (existing as Map<string, RunSpec>)
        : new Map(existing);
    if (!keepsPlace) versions.delete(version);
    versions.set(version, spec);
    this.unshared.add(versions);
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

  private writableInstanceIds(specId: PathId): Set<string> {
    const existing = this.instancesOf.get(specId);
    if (existing !== undefined && this.unshared.has(existing)) return existing as Set<string>;
    const ids = new Set(existing);
    this.unshared.add(ids);
    this.instancesOf.set(specId, ids);
    return ids;
  }
}

/** A map that copies itself on the first write after a snapshot. */
export class CopyOnWriteMap<Key, Value> {
  private map = new Map<Key, Value>();
  private isShared = false;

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
    this.writable().set(key, value);
  }

  delete(key: Key): void {
    if (this.map.has(key)) this.writable().delete(key);
  }

  /** Returns a view that later writes do not affect. */
  snapshot(): ReadonlyMap<Key, Value> {
    this.isShared = true;
    return this.map;
  }

  private writable(): Map<Key, Value> {
    if (this.isShared) this.map = new Map(this.map);
    this.isShared = false;
    return this.map;
  }
}
