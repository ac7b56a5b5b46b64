// Derives instance health for DNS from the services framework's store. That framework runs its own checks, which Mesos
// does not see, and saves the results in a store that every master has. An instance is reported only while it is
// unhealthy or not ready, and once more when that ends.
import type { ZoneChange } from "../../dns/changes.ts";
import type { StoreEvent } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type Store, type StoreName, type Stores, storeIdOf } from "../../state/stores.ts";

/** The key prefix of instances in the store, and substrings that identify their states. */
const INSTANCES = "instance/";
/** The combined result. With several checks, it is absent until all have passed or one has failed. */
const HAS_RESULT = '"health":{';
const UNHEALTHY = '"isHealthy":false';
const NOT_READY = '"isReady":false';
const SCHEDULED = '"condition":"Scheduled"';
/** Occurs in a service definition that has health checks. */
const HAS_HEALTH_CHECKS = '"healthChecks":[{';
/** Occurs in an instance whose agent runs the image's HEALTHCHECK. */
const HAS_IMAGE_CHECK = '"hasImageCheck":true';

export class HealthFeed {
  /** The instances that were reported as unhealthy, by store and key. */
  readonly #reported = new Set<string>();
  #changes: ZoneChange[] = [];

  /** Yields every unhealthy instance, and null for each other entry, so that the consumer can pause. */
  *fullSync({ stores }: ClusterState): Generator<ZoneChange | null> {
    for (const store of stores.all.values())
      for (const { key, value } of store.entries.values()) yield this.#changeOf(store, store, key, value);
  }

  /** @returns whether there are pending changes */
  apply(event: StoreEvent, { stores }: ClusterState): boolean {
    const { store } = event;
    if (event.kind === "StoreRemoved") this.#onStoreGone(store, null, stores);
    else if (event.kind === "StoreAdopted") this.#onStoreGone({ ...store, owner: "" }, store, stores);
    else {
      const storeState = stores.all.get(storeIdOf(store));
      for (const { key, value } of event.put) this.#record(this.#changeOf(store, storeState, key, value));
      for (const key of event.deleted) this.#record(this.#changeOf(store, storeState, key, ""));
    }
    return this.hasChanges();
  }

  hasChanges(): boolean {
    return this.#changes.length > 0;
  }

  /** Returns and clears the pending changes. */
  takeChanges(): readonly ZoneChange[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }

  /** @param successor the store that now holds the same instances, if any */
  #onStoreGone(store: StoreName, successor: StoreName | null, { all }: Stores): void {
    const storeState = all.get(storeIdOf(store));
    const start = `${storeIdOf(store)}/`;
    for (const instanceKey of [...this.#reported].filter((each) => each.startsWith(start))) {
      const key = instanceKey.slice(start.length);
      this.#record(this.#changeOf(store, storeState, key, ""));
      if (successor !== null)
        this.#record(this.#changeOf(successor, storeState, key, storeState?.entries.get(key)?.value ?? ""));
    }
  }

  #record(change: ZoneChange | null): void {
    if (change !== null) this.#changes.push(change);
  }

  #changeOf(store: StoreName, storeState: Store | undefined, key: string, value: string): ZoneChange | null {
    if (!key.startsWith(INSTANCES)) return null;
    const instanceKey = `${storeIdOf(store)}/${key}`;
    const isUnhealthy =
      value.includes(UNHEALTHY) || value.includes(NOT_READY) || awaitsFirstCheck(value, storeState);
    if (!isUnhealthy && !this.#reported.delete(instanceKey)) return null;
    if (isUnhealthy) this.#reported.add(instanceKey);
    const { owner, name } = store;
    return { kind: "health", owner, framework: name, instanceKey, instance: isUnhealthy ? value : null };
  }
}

/**
 * Whether the instance has health checks but no result yet. True from its launch on, because DNS sees the task running
 * before the services framework does.
 */
function awaitsFirstCheck(value: string, storeState: Store | undefined): boolean {
  if (value === "" || value.includes(SCHEDULED) || value.includes(HAS_RESULT)) return false;
  if (value.includes(HAS_IMAGE_CHECK)) return true;
  const [id, version] = [/"specId":"([^"]+)"/, /"specVersion":"([^"]+)"/].map(
    (field) => field.exec(value)?.[1],
  );
  return storeState?.entries.get(`spec/${id}@${version}`)?.value.includes(HAS_HEALTH_CHECKS) === true;
}
