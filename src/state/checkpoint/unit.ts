// A snapshot unit is a tag plus plain data. Tag numbers are part of the format and must never be reused.

export interface Unit {
  readonly tag: number;
  readonly value: unknown;
  /** The unit's cost against a chunk's limit. */
  readonly weight: number;
}

export const TAGS = {
  head: 0,
  /** Lists of [id, value]. */
  absentFrameworks: 1,
  absentAgents: 2,
  goneAgents: 3,
  /** A list of offers. */
  offers: 4,
  /** A list of [role, thousandths]. */
  weights: 5,
  /** Non-default settings. A whitelist appears as an empty list; its hosts follow in `whitelist` units. */
  policy: 6,
  /** A list of hosts. */
  whitelist: 7,
  /** A list of finished operations. */
  operations: 8,
  /** A list of tokens. */
  tokens: 9,
  /** A framework in the allocator: [id, active, gpu, list of [role, client number]]. */
  allocatorFramework: 10,
  role: 11,
  /** The client's number and the client without `filtered`, whose keys follow in `filteredAgents` units. */
  client: 12,
  filteredAgents: 13,
  totals: 14,
  withFree: 15,
  bucket: 16,
  bucketAgents: 17,
  bucketClients: 18,
  heap: 19,
  allocatorAgent: 20,
  /** A list of the roles that have a quota, in the order in which the quotas were set. */
  quotas: 21,
  /** The revision up to which store changes may have been evicted. */
  storesForgotten: 22,
  /** A store without its entries, which follow one by one. */
  store: 23,
  storeEntry: 24,
  /** [id, change without `put`], oldest first. The `put` entries follow as `changedEntry` units. */
  storeChange: 25,
  changedEntry: 26,
  /** Lists of certificates. */
  certificates: 27,
  revokedCertificates: 28,
  /** Frameworks and agents are written without their Maps, whose contents follow. */
  framework: 30,
  offersOfFramework: 31,
  agent: 32,
  /** The id of the framework that owns the following `taskIds`. */
  tasksOnAgent: 33,
  taskIds: 34,
  executorsOnAgent: 35,
  executorIds: 36,
  offersOfAgent: 37,
  /** The id of the framework that owns the following executors and tasks. */
  tasksOf: 40,
  executor: 41,
  task: 42,
  unreachableTask: 43,
  completedTask: 44,
  completedFramework: 45,
  /** The cluster network's ranges, then lists of its records. */
  networkAllocation: 60,
  networkAgents: 61,
  virtualAddresses: 62,
  namedNetworks: 63,
  fences: 68,
  networkEncryption: 69,
  /** A list of named volumes. */
  namedVolumes: 70,
  namespace: 80,
  /** A list of confined principals and tokens. */
  confined: 81,
  deletedNamespace: 82,
  /** One framework's stated demand, and one preemption. */
  statement: 90,
  preemption: 91,
  launchBackoff: 92,
  hold: 93,
  restartHold: 96,
  crashLoop: 97,
  /** [owner, cluster image]. */
  image: 100,
  /** A list of conditions of masters and agents. */
  conditions: 115,
  /** The ids of store changes without their lists. Each list follows as its head and lists of [id, revision]. */
  changeIds: 120,
  changeIdList: 121,
  changeIdsOfList: 122,
  /** The accounting ledger without its collections, which follow. */
  ledger: 140,
  accounts: 141,
  executorOwners: 142,
  charges: 143,
  endedRows: 144,
  /** A period without its namespaces, which follow one by one. */
  period: 145,
  periodRows: 146,
} as const;

/** Maximum number of list items per unit. */
const LIST_ITEMS_MAX = 256;
/** List items per unit of weight. */
const ITEMS_PER_WEIGHT = 8;
/** Bytes per unit of weight. */
const BYTES_PER_WEIGHT = 1_024;

/** @param bytes approximate size, for values that may be large */
export function unit(tag: number, value: unknown, bytes = 0): Unit {
  return { tag, value, weight: 1 + Math.floor(bytes / BYTES_PER_WEIGHT) };
}

/** Splits a list into units. An empty list yields none. */
export function* unitsOfList(tag: number, items: readonly unknown[]): Generator<Unit, void> {
  for (let at = 0; at < items.length; at += LIST_ITEMS_MAX) {
    const value = items.length <= LIST_ITEMS_MAX ? items : items.slice(at, at + LIST_ITEMS_MAX);
    yield { tag, value, weight: 1 + Math.floor(value.length / ITEMS_PER_WEIGHT) };
  }
}
