// A partially restored state, with the parent objects that the next units belong to.
import type { Client, ExpiryBucket } from "../../allocator/model.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import type { ChangeIdList, OwnerChangeIds } from "../change-ids/model.ts";
import { createClusterState } from "../initial-state.ts";
import type { Agent, ClusterState, Framework } from "../model.ts";
import type { RecentChange, Store, StoredEntry } from "../stores.ts";
import { TaskInterner } from "./task-interner.ts";

export interface Draft {
  readonly state: ClusterState;
  headSeen: boolean;
  /** Whitelisted hosts read so far. */
  readonly hosts: Set<string>;
  framework: Framework | undefined;
  agent: Agent | undefined;
  /** The framework that owns the next task ids or executor ids of the current agent. */
  frameworkOnAgent: FrameworkId | undefined;
  client: Client | undefined;
  store: Store | undefined;
  change: (RecentChange & { readonly put: StoredEntry[] }) | undefined;
  changeIds: { readonly owner: OwnerChangeIds; readonly list: ChangeIdList } | undefined;
  bucket: ExpiryBucket | undefined;
  /** Shares equal values between tasks. */
  readonly interner: Pick<TaskInterner, "intern">;
}

/** Adds a unit's value to the draft. Throws a TypeError if the value is invalid. */
export type UnitReader = (draft: Draft, value: never) => void;
export type Entries<Key, Value> = readonly (readonly [Key, Value])[];

export function createDraft(interner: Draft["interner"] = new TaskInterner()): Draft {
  return {
    state: createClusterState(),
    headSeen: false,
    hosts: new Set(),
    framework: undefined,
    agent: undefined,
    frameworkOnAgent: undefined,
    client: undefined,
    store: undefined,
    change: undefined,
    changeIds: undefined,
    bucket: undefined,
    interner,
  };
}

/** Returns a unit's parent. @throws TypeError if the parent has not been read yet */
export function requireParent<Part>(part: Part | undefined): Part {
  if (part === undefined) throw new TypeError("the snapshot's units are out of order");
  return part;
}

export function addEntries<Key, Value>(map: Map<Key, Value>, entries: Entries<Key, Value>): void {
  for (const [key, value] of entries) map.set(key, value);
}

export function addKeys<Key>(map: Map<Key, true>, keys: readonly Key[]): void {
  for (const key of keys) map.set(key, true);
}
