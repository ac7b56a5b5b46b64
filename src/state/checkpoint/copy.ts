// Shallow-copy functions for each part of the state, and functions that list a Map's contents for a walk. Copies share
// all immutable data.
import type {
  AgentEntry,
  Client,
  ClientNumber,
  Expiries,
  ExpiryBucket,
  FrameworkEntry,
  OfferFilter,
  RoleEntry,
} from "../../allocator/model.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Agent, Executor, Framework, Task } from "../model.ts";
import type { Store } from "../stores.ts";

export function keysOf<Key>(map: ReadonlyMap<Key, unknown>): readonly Key[] {
  return [...map.keys()];
}

export function valuesOf<Value>(map: ReadonlyMap<unknown, Value>): readonly Value[] {
  return [...map.values()];
}

export function entriesOf<Key, Value>(map: ReadonlyMap<Key, Value>): readonly (readonly [Key, Value])[] {
  return [...map];
}

export function itemsOf<Item>(items: readonly Item[]): readonly Item[] {
  return items.slice();
}

/** Returns the keys of a two-level Map. */
export function keyPairsOf<A, B>(
  map: ReadonlyMap<A, ReadonlyMap<B, unknown>>,
): readonly (readonly [A, readonly B[]])[] {
  return [...map].map(([a, inner]) => [a, [...inner.keys()]]);
}

/** Flattens the two-level Map. Each executor has its agent id, so the Map can be rebuilt in the same order. */
export function executorsOf(map: Framework["executors"]): readonly Executor[] {
  const all: Executor[] = [];
  for (const executors of map.values()) pushAll(all, executors.values());
  return all;
}

export function copyTask(task: Task): Task {
  return { ...task, statuses: task.statuses.slice() };
}

export function copyExecutor(executor: Executor): Executor {
  return { ...executor };
}

/** The framework's Maps and completed tasks are tracked separately. */
export function copyFramework(framework: Framework): Framework {
  return { ...framework, suppressedRoles: framework.suppressedRoles.slice() };
}

/** The store's entries are tracked separately. */
export function copyStore(store: Store): Store {
  return { ...store };
}

/** The agent's Maps are tracked separately. */
export function copyAgent(agent: Agent): Agent {
  return { ...agent };
}

export function copyAgentEntry(entry: AgentEntry): AgentEntry {
  const filters = new Map<ClientNumber, OfferFilter[]>();
  for (const [number, list] of entry.filters) {
    filters.set(
      number,
      list.map((filter) => ({ ...filter })),
    );
  }
  return { ...entry, allocations: new Map(entry.allocations), filters };
}

/** `filtered` is tracked separately. */
export function copyClient(client: Client): Client {
  return { ...client, allocated: new Map(client.allocated) };
}

export function copyFrameworkEntry(entry: FrameworkEntry): FrameworkEntry {
  return { ...entry, clients: new Map(entry.clients) };
}

export function copyRole(role: RoleEntry): RoleEntry {
  return {
    ...role,
    allocated: new Map(role.allocated),
    own: { ...role.own, allocated: new Map(role.own.allocated) },
    clients: new Map(role.clients),
    children: new Map(role.children),
    reservedFree: new Map(role.reservedFree),
    revocable: new Map(role.revocable),
  };
}

/** `buckets` and each bucket are tracked separately. */
export function copyExpiries(expiries: Expiries): Expiries {
  return { ...expiries, heap: expiries.heap.slice() };
}

export function copyBucket(bucket: ExpiryBucket): ExpiryBucket {
  return { ...bucket, agentIds: bucket.agentIds.slice(), clients: bucket.clients.slice() };
}
