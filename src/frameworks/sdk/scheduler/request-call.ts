// Builds the body of a REQUEST call from a framework's demand and budgets.

import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import type { VolumeListing } from "../../../contract/named-volumes.ts";
import type {
  Request,
  Resource,
  SchedulerCallRequest,
  SchedulerCallRevive,
} from "../../../contract/types.ts";
import { takeInTurns } from "../../../kernel/lists.ts";
import type { Needs } from "../../../placement/needs.ts";
import { canBeRevocable } from "../../../placement/resources/revocable.ts";
import {
  BUDGETS_MAX,
  DEMAND_NAME_CHARACTERS_MAX,
  DEMAND_REDUCTIONS_MAX,
  DEMANDS_MAX,
  REPLICAS_PER_CALL_MAX,
} from "../limits.ts";
import { needsOf, withVolumes } from "../placement/needs.ts";
import { portsResource } from "../tasks/ports.ts";
import type { Demand, DisruptionBudgets } from "./demand.ts";
import { toRoleConstraints } from "./offer-preferences.ts";
import type { OfferSample } from "./offer-sample.ts";
import { restartFields } from "./restarts.ts";

/** What 64 bits hold in nanoseconds. */
const DURATION_MS_MAX = 9e12;

/**
 * Leaves out demand that no preemption could satisfy now, and beyond the master's limit, revocable demand and the lowest priorities.
 * Namespaces share that limit evenly, and so do the owners within each.
 * @param roles the framework's roles
 * @param volumes undefined if they have not been read yet
 */
export function toRequestCall(
  demands: readonly Demand[],
  limits: DisruptionBudgets,
  roles: readonly string[],
  volumes: VolumeListing | undefined,
): SchedulerCallRequest {
  const { budgets, planned, protectOtherTasks = false, restarts, areRestartsPartial = false } = limits;
  const [firstRole = "*"] = roles;
  const onEveryAgent = (limits.onEveryAgent ?? []).filter(({ role = firstRole }) => roles.includes(role));
  const byPriority = demands
    .filter(({ count = 1, role = firstRole }) => count > 0 && roles.includes(role))
    // On the wire, an empty list would allow everything.
    .filter(({ agentIds, acceptedRoles }) => agentIds?.length !== 0 && acceptedRoles?.length !== 0)
    .flatMap((demand) => withVolumes(demand, demand.role ?? firstRole, volumes) ?? [])
    .sort(
      (a, b) =>
        Number(a.revocable === true) - Number(b.revocable === true) || (b.priority ?? 0) - (a.priority ?? 0),
    );
  const requests = toRequests(withinLimit(byPriority, firstRole), firstRole);
  // Tasks whose budget is left out are safe only if they are protected. Otherwise the master reports the excess.
  const stated = protectOtherTasks ? budgets.slice(0, BUDGETS_MAX) : budgets;
  return {
    requests,
    budgets: stated.map(({ name, taskIdPrefixes, minHealthy }) => ({
      name,
      task_id_prefixes: taskIdPrefixes,
      min_healthy: minHealthy,
    })),
    ...(planned && {
      planned: {
        budgets: planned.map(({ taskIdPrefixes, minHealthy, ...rest }) => ({
          ...rest,
          task_id_prefixes: taskIdPrefixes,
          min_healthy: minHealthy,
        })),
      },
    }),
    ...(onEveryAgent.length > 0 && { on_every_agent: toRequests(onEveryAgent, firstRole) }),
    protect_other_tasks: protectOtherTasks,
    ...restartFields(restarts, areRestartsPartial, firstRole),
  };
}

function withinLimit(demands: readonly Demand[], firstRole: string): readonly Demand[] {
  if (demands.length <= DEMANDS_MAX) return demands;
  const teamOf = ({ role = firstRole }: Demand) => namespaceNameOf(role);
  const parts = Map.groupBy(takeInTurns(demands, DEMANDS_MAX, teamOf), teamOf);
  const taken = new Set(
    [...Map.groupBy(demands, teamOf)].flatMap(([team, own]) =>
      takeInTurns(own, parts.get(team)?.length ?? 0, ({ owner }) => owner),
    ),
  );
  return demands.filter((demand) => taken.delete(demand));
}

/**
 * Yields ever smaller versions of a statement, to try while the master rejects it. One constraint beyond the master's
 * limits must not block the budgets and the other demand.
 */
export function* reductionsOf(request: SchedulerCallRequest): Iterable<SchedulerCallRequest> {
  const { requests = [], budgets = [], protect_other_tasks } = request;
  const { planned, ...withoutPlanned } = request;
  const plain = requests.filter(isPlain);
  const suspects = namespacesByConstraints(requests);
  for (const suspect of suspects.length > 1 ? suspects.slice(0, DEMAND_REDUCTIONS_MAX) : [])
    yield { ...request, requests: requests.filter((each) => isPlain(each) || namespaceOf(each) !== suspect) };
  if (plain.length < requests.length) yield { ...request, requests: plain };
  if (plain.length > 0) yield { ...request, requests: [] };
  if ((planned?.budgets ?? []).length > 0) yield { ...withoutPlanned, requests: plain };
  if (budgets.length > 0 && protect_other_tasks === true) yield { requests: plain, protect_other_tasks };
}

function isPlain({ constraints, excluded_agent_ids, agent_ids }: Request): boolean {
  return (constraints ?? excluded_agent_ids ?? agent_ids) === undefined;
}

function namespaceOf({ resources }: Request): string {
  return namespaceNameOf(resources?.[0]?.allocation_info?.role ?? "");
}

/** The namespaces that have constraints, those with the longest first. */
function namespacesByConstraints(requests: readonly Request[]): readonly string[] {
  const sizes = [
    ...Map.groupBy(
      requests.filter((each) => !isPlain(each)),
      namespaceOf,
    ),
  ].map(
    ([name, own]) =>
      [
        name,
        JSON.stringify(own.map((each) => [each.constraints, each.excluded_agent_ids, each.agent_ids])).length,
      ] as const,
  );
  return sizes.sort(([, a], [, b]) => b - a).map(([name]) => name);
}

export function toRevive(roles: readonly string[], samples: readonly OfferSample[]): SchedulerCallRevive {
  const onWire = samples.map(({ agentsPerZone, agentIds, demands, ...rest }) => ({
    ...rest,
    agents_per_zone: agentsPerZone,
    ...(agentIds && { agent_ids: agentIds }),
    ...(demands && { requests: toRequests(demands, rest.role) }),
  }));
  return { roles, ...(samples.length > 0 && { samples: onWire }) };
}

/** Leaves out the replicas that exceed the limit, so that they cannot make the master reject the call. */
function toRequests(demands: readonly Demand[], firstRole: string): readonly Request[] {
  let left = REPLICAS_PER_CALL_MAX;
  return demands.map(({ replicas, ...demand }) => {
    const request = toRequest(demand, demand.role ?? firstRole);
    if (replicas === undefined || replicas.agentIds.length > left) return request;
    left -= replicas.agentIds.length;
    return { ...request, replica_group: replicas.group, replica_agent_ids: replicas.agentIds };
  });
}

function toRequest(demand: Demand, role: string): Request {
  const { name, count = 1, priority = 0, id, waitingSinceMs, owner } = demand;
  return {
    count,
    ...(name !== undefined && { name: name.slice(0, DEMAND_NAME_CHARACTERS_MAX) }),
    ...(priority !== 0 && { priority }),
    ...(demand.preemptible === true && { preemptible: true }),
    ...(id !== undefined && { id }),
    ...(owner && { owner: owner.slice(0, DEMAND_NAME_CHARACTERS_MAX) }),
    ...(waitingSinceMs !== undefined && { waiting_since: nanoseconds(waitingSinceMs) }),
    ...Object.fromEntries(Object.values(wireFieldsOf(needsOf(demand, role), demand)).flatMap(Object.entries)),
  };
}

/** Has an entry for each field of `Needs`, so that the compiler notices one that the master would not get. */
function wireFieldsOf(needs: Needs, demand: Demand): Record<Exclude<keyof Needs, "role">, Request | false> {
  const { role, agentId, agentIds, excludedAgentIds, gang, timeLimitMs, maintenanceLeadMs } = needs;
  const { dynamicPorts, networks, acceptedRoles, reservationOwner } = needs;
  const toIds = (ids: readonly string[]) => ids.map((value) => ({ value }));
  return {
    resources: { resources: resourcesOf(demand).map((each) => ({ ...each, allocation_info: { role } })) },
    constraints: needs.constraints !== null && { constraints: toRoleConstraints(demand.constraints ?? []) },
    agentId: agentId !== null && { agent_id: { value: agentId } },
    agentIds: agentIds !== undefined && { agent_ids: toIds(agentIds) },
    excludedAgentIds: excludedAgentIds.length > 0 && { excluded_agent_ids: toIds(excludedAgentIds) },
    onePerAgent: needs.onePerAgent && { one_per_agent: true },
    gang: gang !== undefined && {
      gang: true,
      ...(gang.colocateBy !== null && { colocate_by: gang.colocateBy }),
    },
    timeLimitMs: timeLimitMs !== undefined && { time_limit: nanoseconds(timeLimitMs) },
    maintenanceLeadMs: maintenanceLeadMs !== undefined && {
      maintenance_lead: nanoseconds(maintenanceLeadMs),
    },
    backfill: needs.backfill === true && { backfill: true },
    dynamicPorts: dynamicPorts !== undefined && { dynamic_ports: dynamicPorts },
    volumeDiskMb: needs.volumeDiskMb !== undefined && { volume_disk_mb: needs.volumeDiskMb },
    containerImages: needs.containerImages !== undefined && { container_images: needs.containerImages },
    networks: networks !== undefined && { networks },
    acceptedRoles: acceptedRoles !== undefined && { accepted_roles: acceptedRoles },
    reservationOwner: reservationOwner !== undefined && { reservation_owner: reservationOwner },
    usesGpuReserve: needs.usesGpuReserve === true && { uses_gpu_reserve: true },
    isBatch: needs.isBatch === true && { batch: true },
  };
}

function nanoseconds(ms: number): { readonly nanoseconds: bigint } {
  return { nanoseconds: BigInt(Math.ceil(Math.min(ms, DURATION_MS_MAX))) * 1_000_000n };
}

function resourcesOf({ resources, ports = [], revocable }: Demand): readonly Resource[] {
  const scalars = Object.entries(resources)
    .filter(([, value]) => value > 0)
    .map(
      ([name, value]): Resource => ({
        name,
        type: "SCALAR",
        scalar: { value },
        ...(revocable && canBeRevocable(name) && { revocable: {} }),
      }),
    );
  return ports.length === 0 ? scalars : [...scalars, portsResource(ports)];
}
