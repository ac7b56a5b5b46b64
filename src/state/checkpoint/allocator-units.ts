// Serializes the allocator's state as snapshot units.
import type {
  AgentEntry,
  AllocatorState,
  Expiries,
  FrameworkEntry,
  OwnFrameworks,
  RoleEntry,
} from "../../allocator/model.ts";
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import { sortedAmounts } from "../../kernel/sorted-amounts.ts";
import type { BeforeImages } from "./before-images.ts";
import { entriesOf, keysOf } from "./copy.ts";
import { TAGS, type Unit, unit, unitsOfList } from "./unit.ts";

/** Yields everything except the agents. */
export function* allocatorUnits(state: AllocatorState, images: BeforeImages): Generator<Unit, void> {
  for (const [id, entry] of images.list(state.frameworks, entriesOf)) {
    yield unit(TAGS.allocatorFramework, frameworkValue(id, images.object(entry)));
  }
  for (const [name, entry] of images.list(state.roles, entriesOf)) {
    yield unit(TAGS.role, roleValue(name, images.object(entry)));
  }
  for (const [number, entry] of images.list(state.clients, entriesOf)) {
    const { allocated, filtered, waitsSince, ...client } = images.object(entry);
    const head = waitsSince === null ? client : { ...client, waitsSince };
    yield unit(TAGS.client, [number, head, [...allocated]]);
    yield* unitsOfList(TAGS.filteredAgents, images.list(filtered, keysOf));
  }
  yield* unitsOfList(TAGS.quotas, images.list(state.quotas, keysOf));
  yield* unitsOfList(TAGS.totals, images.list(state.totals, entriesOf));
  yield* unitsOfList(TAGS.withFree, images.list(state.withFree, keysOf));
  yield* expiryUnits(state.expiries, images);
}

export function* allocatorAgentUnits(state: AllocatorState, images: BeforeImages): Generator<Unit, void> {
  for (const [id, entry] of images.list(state.agents, entriesOf)) {
    yield unit(TAGS.allocatorAgent, agentValue(id, images.object(entry)));
  }
}

function* expiryUnits(expiries: Expiries, images: BeforeImages): Generator<Unit, void> {
  const { heap, buckets } = images.object(expiries);
  yield* unitsOfList(TAGS.heap, heap.slice());
  for (const [until, original] of images.list(buckets, entriesOf)) {
    const bucket = images.object(original);
    const [agentIds, clients] = [bucket.agentIds.slice(), bucket.clients.slice()];
    yield unit(TAGS.bucket, [until, bucket.count]);
    yield* unitsOfList(TAGS.bucketAgents, agentIds);
    yield* unitsOfList(TAGS.bucketClients, clients);
  }
}

/** Capabilities are written only if at least one is set. */
function frameworkValue(id: FrameworkId, entry: FrameworkEntry): unknown {
  const { active, gpu, regionAware, takes, clients } = entry;
  const value = [id, active, gpu, [...clients]];
  const capabilities = [takes.refined, takes.revocable, takes.shared, regionAware];
  return capabilities.includes(true) ? [...value, capabilities] : value;
}

/**
 * Children are derived from role names on restore. `own` is written only if the role has children; otherwise it equals
 * the role's totals. Its amounts are sorted so that the bytes do not depend on when the first child was added.
 */
function roleValue(name: RoleName, entry: RoleEntry): unknown {
  const { weightMillis, given, liveClients, allocated, clients } = entry;
  const value = [name, { weightMillis, given, liveClients }, [...allocated], [...clients.keys()]];
  const own = entry.children.size === 0 ? null : ownValue(entry.own);
  const policy = policyValue(entry);
  if (policy !== null) return [...value, own, policy];
  return own === null ? value : [...value, own];
}

function ownValue({ given, liveClients, allocated }: OwnFrameworks): unknown {
  return [given, liveClients, sortedAmounts(allocated)];
}

/** Returns the quota, the free reserved amounts and the revocable amounts, or null if all are empty. */
function policyValue({ quota, reservedFree, revocable }: RoleEntry): unknown {
  if (quota === null && reservedFree.size === 0 && revocable.size === 0) return null;
  const quotaValue = quota === null ? null : [sortedAmounts(quota.guarantees), sortedAmounts(quota.limits)];
  return [quotaValue, sortedAmounts(reservedFree), sortedAmounts(revocable)];
}

function agentValue(id: AgentId, entry: AgentEntry): unknown {
  const { allocations, filters, remote, ...agent } = entry;
  const value = [id, agent, [...allocations], [...filters]];
  return remote ? [...value, true] : value;
}

/** The region-aware counts are omitted when they are zero. */
export function liveValue({ all, gpu, regionAware, both }: AllocatorState["live"]): unknown {
  return regionAware === 0 ? { all, gpu } : { all, gpu, regionAware, both };
}
