// Derives instance health for DNS from the services framework's store. That framework runs its own checks, which Mesos
// does not see, and saves the results in a store that every master has. Only instances that become, or stop being,
// unhealthy or unready are reported.
import type { Change } from "../names/changes.ts";
import type { StoreEvent } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";
import { type Store, type StoreName, type Stores, storeIdOf } from "../state/stores.ts";

/** The key prefix of instances in the store, and substrings that identify their states. */
const INSTANCES = "instance/";
const HEALTHY = '"isHealthy":true';
const UNHEALTHY = '"isHealthy":false';
const NOT_READY = '"isReady":false';
const AT_REST = '"condition":"Scheduled"';
/** Occurs in a service definition that has health checks. */
const CHECKED = '"healthChecks":[{';

export class ServicesHealth {
  /** The instances that were reported as unhealthy, by store and key. */
  readonly #told = new Set<string>();
  #news: Change[] = [];

  /** Yields every unhealthy instance, and null for each other entry, so that the consumer can pause. */
  *whole({ stores }: ClusterState): Generator<Change | null> {
    for (const store of stores.all.values())
      for (const { key, value } of store.entries.values()) yield this.#changeOf(store, store, key, value);
  }

  /** @returns whether there are pending changes */
  take(event: StoreEvent, { stores }: ClusterState): boolean {
    const { store } = event;
    if (event.kind === "StoreRemoved") this.#gone(store, null, stores);
    else if (event.kind === "StoreAdopted") this.#gone({ ...store, owner: "" }, store, stores);
    else {
      const known = stores.all.get(storeIdOf(store));
      for (const { key, value } of event.put) this.#note(this.#changeOf(store, known, key, value));
      for (const key of event.deleted) this.#note(this.#changeOf(store, known, key, ""));
    }
    return this.hasNews();
  }

  hasNews(): boolean {
    return this.#news.length > 0;
  }

  /** Returns and clears the pending changes. */
  news(): readonly Change[] {
    const news = this.#news;
    this.#news = [];
    return news;
  }

  /** @param successor the store that now holds the same instances, if any */
  #gone(store: StoreName, heir: StoreName | null, { all }: Stores): void {
    const known = all.get(storeIdOf(store));
    const start = `${storeIdOf(store)}/`;
    for (const place of [...this.#told].filter((each) => each.startsWith(start))) {
      const key = place.slice(start.length);
      this.#note(this.#changeOf(store, known, key, ""));
      if (heir !== null) this.#note(this.#changeOf(heir, known, key, known?.entries.get(key)?.value ?? ""));
    }
  }

  #note(change: Change | null): void {
    if (change !== null) this.#news.push(change);
  }

  #changeOf(store: StoreName, known: Store | undefined, key: string, value: string): Change | null {
    if (!key.startsWith(INSTANCES)) return null;
    const place = `${storeIdOf(store)}/${key}`;
    const isDoubtful = value.includes(UNHEALTHY) || value.includes(NOT_READY) || isUnproven(value, known);
    if (!isDoubtful && !this.#told.delete(place)) return null;
    if (isDoubtful) this.#told.add(place);
    const { owner, name } = store;
    return { kind: "health", owner, framework: name, place, instance: isDoubtful ? value : null };
  }
}

/** The instance has health checks and no result yet. This holds from its launch: DNS sees it run before the services do. */
function isUnproven(value: string, known: Store | undefined): boolean {
  if (value === "" || value.includes(AT_REST) || value.includes(HEALTHY)) return false;
  const [id, version] = [/"specId":"([^"]+)"/, /"specVersion":"([^"]+)"/].map(
    (field) => field.exec(value)?.[1],
  );
  return known?.entries.get(`spec/${id}@${version}`)?.value.includes(CHECKED) === true;
}
