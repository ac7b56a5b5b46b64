// Restores the allocator's state from snapshot units. See restore.ts.
import { internResources } from "../../allocator/filters/filters.ts";
import type {
  AgentEntry,
  Client,
  ClientNumber,
  ExpiryBucket,
  OfferFilter,
  RoleEntry,
} from "../../allocator/model.ts";
import { updateOfferableSums } from "../../allocator/quota/offerable-sums.ts";
import { parentOf } from "../../allocator/role-tree.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { equal, NO_RESOURCES, type Resources } from "../../placement/resources/resources.ts";
import { addEntries, addKeys, type Draft, type Entries, requireParent, type UnitReader } from "./draft.ts";
import { TAGS } from "./unit.ts";

type FrameworkValue = readonly [
  FrameworkId,
  boolean,
  boolean,
  Entries<RoleName, ClientNumber>,
  /** refined, revocable, shared, regionAware. Omitted if all are false. */
  (readonly [boolean, boolean, boolean, boolean])?,
];
type RoleHead = Pick<RoleEntry, "weightMillis" | "given" | "liveClients">;
/** given, liveClients, allocated. Omitted if the role has no children. */
type OwnValue = readonly [number, number, Entries<string, number>];
type Amounts = Entries<string, number>;
/** Quota (guarantees and limits), reservedFree, revocable. Omitted if all are empty. */
type PolicyValue = readonly [readonly [Amounts, Amounts] | null, Amounts, Amounts];
type RoleValue = readonly [
  RoleName,
  RoleHead,
  Amounts,
  readonly ClientNumber[],
  (OwnValue | null)?,
  PolicyValue?,
];
/** `waitsSince` is omitted when it is null. */
type ClientHead = Omit<Client, "waitsSince"> & { readonly waitsSince?: Millis | null };
type ClientValue = readonly [ClientNumber, ClientHead, Entries<string, number>];
type AgentValue = readonly [
  AgentId,
  AgentEntry,
  Entries<ClientNumber, Resources>,
  Entries<ClientNumber, OfferFilter[]>,
  /** Present only for an agent in a remote region. */
  true?,
];

export const allocatorReaders: readonly (readonly [number, UnitReader])[] = [
  [TAGS.allocatorFramework, addFramework],
  [TAGS.role, addRole],
  [TAGS.client, addClient],
  [
    TAGS.filteredAgents,
    (draft, ids: readonly AgentId[]) => addKeys(requireParent(draft.client).filtered, ids),
  ],
  [TAGS.quotas, ({ state }, roles: readonly RoleName[]) => addKeys(state.allocator.quotas, roles)],
  [TAGS.totals, ({ state }, list: Entries<string, number>) => addEntries(state.allocator.totals, list)],
  [TAGS.withFree, ({ state }, ids: readonly AgentId[]) => addKeys(state.allocator.withFree, ids)],
  [TAGS.heap, ({ state }, times: readonly Millis[]) => void pushAll(state.allocator.expiries.heap, times)],
  [TAGS.bucket, addBucket],
  [
    TAGS.bucketAgents,
    (draft, ids: readonly AgentId[]) => void pushAll(requireParent(draft.bucket).agentIds, ids),
  ],
  [
    TAGS.bucketClients,
    (draft, numbers: readonly ClientNumber[]) => void pushAll(requireParent(draft.bucket).clients, numbers),
  ],
  [TAGS.allocatorAgent, addAgent],
];

function addFramework({ state }: Draft, [id, active, gpu, clients, capabilities]: FrameworkValue): void {
  const [refined = false, revocable = false, shared = false, regionAware = false] = capabilities ?? [];
  const takes = { refined, revocable, shared };
  state.allocator.frameworks.set(id, { active, gpu, regionAware, takes, clients: new Map(clients) });
}

/** Parent roles precede their children in the snapshot. */
function addRole({ state }: Draft, [name, role, allocated, numbers, own, policy]: RoleValue): void {
  const { roles } = state.allocator;
  const clients = new Map<ClientNumber, true>();
  addKeys(clients, numbers);
  const [given, liveClients, amounts] = own ?? [role.given, role.liveClients, allocated];
  const [quota, reservedFree, revocable] = policy ?? [null, [], []];
  roles.set(name, {
    ...role,
    allocated: new Map(allocated),
    own: { allocated: new Map(amounts), given, liveClients },
    clients,
    children: new Map(),
    quota: quota === null ? null : { guarantees: new Map(quota[0]), limits: new Map(quota[1]) },
    reservedFree: new Map(reservedFree),
    revocable: new Map(revocable),
  });
  const parent = parentOf(name);
  if (parent !== null) requireParent(roles.get(parent)).children.set(name, true);
}

function addClient(draft: Draft, [number, head, allocated]: ClientValue): void {
  const { waitsSince = null } = head;
  const client: Client = { ...head, waitsSince, allocated: new Map(allocated), filtered: new Map() };
  draft.state.allocator.clients.set(number, client);
  draft.client = client;
}

function addBucket(draft: Draft, [until, count]: readonly [Millis, number]): void {
  const bucket: ExpiryBucket = { count, agentIds: [], clients: [] };
  draft.state.allocator.expiries.buckets.set(until, bucket);
  draft.bucket = bucket;
}

/** Filters share the agent's resource lists, as they did when created, because there may be millions of filters. */
function addAgent({ state }: Draft, [id, entry, allocations, filters, remote]: AgentValue): void {
  const free = equal(entry.free, entry.total) ? entry.total : entry.free;
  const agent = {
    ...entry,
    free,
    remote: remote === true,
    allocations: new Map(allocations),
    filters: new Map<ClientNumber, OfferFilter[]>(),
  };
  for (const [number, list] of filters) {
    const shared = list.map((filter) => ({ ...filter, resources: internResources(agent, filter.resources) }));
    agent.filters.set(number, shared);
  }
  state.allocator.agents.set(id, agent);
  if (state.allocator.withFree.has(id)) updateOfferableSums(state.allocator, NO_RESOURCES, entry.free);
}
