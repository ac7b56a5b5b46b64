// Validates a REQUEST call and converts it to a command.

import { parseImageName } from "../../contract/images/references.ts";
import type { Request, SchedulerCallRequest } from "../../contract/types.ts";
import { type AgentId, asId, asWallMillis, type RoleName, type TaskId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { Needs } from "../../placement/needs.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";
import { maxPackedBytes } from "../../state/codec/packed-size.ts";
import type { Command } from "../../state/commands.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { dependsOnImages } from "../../state/placement/architectures.ts";
import {
  BUDGET_PREFIXES_MAX,
  DEMAND_NAME_CHARACTERS_MAX,
  DEMAND_NAMES_MAX,
  DEMANDS_MAX,
  GANG_TASKS_MAX,
  ON_EVERY_AGENT_MAX,
  STATEMENT_BYTES_MAX,
} from "../../state/scheduling/limits.ts";
import type { Budget, RequestedDemand } from "../../state/scheduling/model.ts";
import { constraintListFromWire } from "../convert/constraints.ts";
import { allocationRoles, resourcesFromWire } from "../convert/resources.ts";
import { durationMs } from "../convert/task-terms.ts";

export function requestCommand(
  call: SchedulerCallRequest,
  framework: Framework,
  state: ClusterState,
): Result<Command, string> {
  const { requests = [], protect_other_tasks: protectsOtherTasks = false } = call;
  const budgets = (call.budgets ?? []).map(
    ({ name, task_id_prefixes = [], min_healthy }): Budget => ({
      name,
      taskIdPrefixes: task_id_prefixes,
      minHealthy: min_healthy,
    }),
  );
  const plannedBudgets =
    call.planned &&
    (call.planned.budgets ?? []).map(({ name, task_id_prefixes = [], min_healthy, instances }) => ({
      name,
      taskIdPrefixes: task_id_prefixes,
      minHealthy: min_healthy,
      ...(instances !== undefined && { instances }),
    }));
  if (requests.length > DEMANDS_MAX) return err(`More than ${DEMANDS_MAX} requests (DEMANDS_MAX)`);
  const ids = requests.flatMap(({ id }) => id ?? []);
  if (new Set(ids).size < ids.length) return err("Two requests have the same id");
  const budgetError = validateBudgets(budgets) ?? validateBudgetCount(plannedBudgets ?? []);
  if (budgetError !== null) return err(budgetError);
  const demands = demandsOf(requests, framework, state);
  if (!demands.ok) return demands;
  const onEveryAgent = demandsOf((call.on_every_agent ?? []).slice(0, ON_EVERY_AGENT_MAX), framework, state);
  const restarts =
    call.restarts &&
    (call.restarts.groups ?? []).map(({ group, role, count, request_name: name = group, outgoing = [] }) => ({
      group,
      role: asId<RoleName>(role),
      count,
      name,
      ...(outgoing.length > 0 && { outgoing: outgoing.map(({ value }) => asId<TaskId>(value)) }),
    }));
  if ((restarts?.length ?? 0) > DEMANDS_MAX) return err(`More than ${DEMANDS_MAX} restarts (DEMANDS_MAX)`);
  const command = {
    kind: "request",
    frameworkId: framework.id,
    demands: demands.value,
    // The list only improves predictions, so a mistake in it must not cost the framework its demand.
    ...(onEveryAgent.ok && onEveryAgent.value.length > 0 && { onEveryAgent: onEveryAgent.value }),
    budgets,
    ...(plannedBudgets && { plannedBudgets }),
    protectsOtherTasks,
    ...(restarts && { restarts }),
    ...(call.restarts?.is_partial === true && { areRestartsPartial: true as const }),
  } as const;
  if (maxPackedBytes(command) <= STATEMENT_BYTES_MAX) return ok(command);
  return err(`The requests and budgets must not exceed ${STATEMENT_BYTES_MAX} bytes (STATEMENT_BYTES_MAX)`);
}

function demandsOf(
  requests: readonly Request[],
  framework: Framework,
  state: ClusterState,
): Result<readonly RequestedDemand[], string> {
  if (requests.length === 0) return ok([]);
  const constraints = constraintListFromWire(
    requests.map((request) => request.constraints),
    state.preemption.statements
      .get(framework.id)
      ?.demands.flatMap((each) => each.constraints?.flat() ?? []) ?? [],
  );
  if (!constraints.ok) return constraints;
  const demands: RequestedDemand[] = [];
  for (const [index, request] of requests.entries()) {
    const demand = demandOf(request, framework);
    if (!demand.ok) return err(`Request ${index} is invalid: ${demand.error}`);
    const { count, resources } = demand.value;
    // Mesos accepts a request without resources, which asks for nothing.
    if (count > 0 && resources.length > 0)
      demands.push({
        ...demand.value,
        ...imageFieldsOf(state, request),
        constraints: constraints.value[index] ?? null,
      });
  }
  return ok(demands);
}

function validateBudgetCount(budgets: readonly Budget[]): string | null {
  const prefixes = budgets.flatMap(({ taskIdPrefixes }) => taskIdPrefixes);
  return Math.max(budgets.length, prefixes.length) > BUDGET_PREFIXES_MAX
    ? `More than ${BUDGET_PREFIXES_MAX} budgets or task id prefixes (BUDGET_PREFIXES_MAX)`
    : null;
}

function validateBudgets(budgets: readonly Budget[]): string | null {
  const error = validateBudgetCount(budgets);
  if (error !== null) return error;
  const distinct = budgets.flatMap(({ taskIdPrefixes }) => [...new Set(taskIdPrefixes)]);
  return new Set(distinct).size < distinct.length ? "Two budgets have the same task id prefix" : null;
}

function demandOf(
  request: Request,
  framework: Framework,
): Result<Omit<RequestedDemand, "constraints">, string> {
  const {
    name = "",
    count = 1,
    priority = 0,
    preemptible = false,
    agent_id,
    excluded_agent_ids = [],
  } = request;
  if (name.length > DEMAND_NAME_CHARACTERS_MAX)
    return err(
      `Its name has more than ${DEMAND_NAME_CHARACTERS_MAX} characters (DEMAND_NAME_CHARACTERS_MAX)`,
    );
  const error = validateQueueFields(request) ?? validatePlacementFields(request);
  if (error !== null) return err(error);
  const resources = resourcesFromWire(request.resources ?? []);
  if (!resources.ok) return resources;
  if (request.gang === true && resources.value.some(isRevocable))
    return err("A gang cannot use revocable resources");
  const role = resources.value.length === 0 ? ok(asId<RoleName>("*")) : roleOf(request, framework);
  if (!role.ok) return role;
  return ok({
    name,
    role: role.value,
    resources: resources.value,
    count,
    priority,
    preemptible,
    onePerAgent: request.one_per_agent ?? false,
    agentId: agent_id === undefined ? null : asId<AgentId>(agent_id.value),
    excludedAgentIds: excluded_agent_ids.map(({ value }) => asId<AgentId>(value)),
    ...queueFieldsOf(request),
    ...placementFieldsOf(request),
  });
}

function validateQueueFields({
  id,
  gang,
  colocate_by,
  time_limit,
  backfill,
  count = 1,
  owner = "",
}: Request): string | null {
  if (owner.length > DEMAND_NAME_CHARACTERS_MAX)
    return `Its 'owner' has more than ${DEMAND_NAME_CHARACTERS_MAX} characters (DEMAND_NAME_CHARACTERS_MAX)`;
  if (id === undefined && (gang === true || backfill === true || time_limit !== undefined))
    return "It needs an 'id', because it sets 'gang', 'time_limit' or 'backfill'";
  if ([id, colocate_by].some((text) => text === "" || (text?.length ?? 0) > DEMAND_NAME_CHARACTERS_MAX))
    return `Its 'id' and 'colocate_by' must have 1 to ${DEMAND_NAME_CHARACTERS_MAX} characters (DEMAND_NAME_CHARACTERS_MAX)`;
  if (colocate_by !== undefined && gang !== true) return "Only a gang can have 'colocate_by'";
  if (time_limit !== undefined && time_limit.nanoseconds <= 0n) return "Its 'time_limit' must be positive";
  return gang === true && count > GANG_TASKS_MAX
    ? `Its gang has more than ${GANG_TASKS_MAX} tasks (GANG_TASKS_MAX)`
    : null;
}

function queueFieldsOf({ id, gang, colocate_by, time_limit, backfill, waiting_since, owner }: Request) {
  return {
    ...(id !== undefined && { id }),
    ...(owner && { owner }),
    ...(gang === true && { gang: { colocateBy: colocate_by ?? null } }),
    ...(time_limit !== undefined && { timeLimitMs: durationMs(time_limit) }),
    ...(backfill === true && { backfill }),
    ...(waiting_since !== undefined && { waitingSince: asWallMillis(durationMs(waiting_since)) }),
  };
}

function validatePlacementFields({
  networks = [],
  accepted_roles = [],
  dynamic_ports = 0,
  volume_disk_mb = 0,
  resources = [],
}: Request): string | null {
  if (volume_disk_mb > (resources.find(({ name }) => name === "disk")?.scalar?.value ?? 0))
    return "Its 'volume_disk_mb' exceeds the disk in its resources";
  if (dynamic_ports > 65_535) return "Its 'dynamic_ports' exceeds the number of ports that exist";
  return Math.max(networks.length, accepted_roles.length) > DEMAND_NAMES_MAX
    ? `It has more than ${DEMAND_NAMES_MAX} networks or accepted roles (DEMAND_NAMES_MAX)`
    : null;
}

function placementFieldsOf(request: Request): Partial<RequestedDemand> {
  const {
    replica_group: group,
    replica_agent_ids = [],
    agent_ids = [],
    dynamic_ports = 0,
    networks = [],
    accepted_roles = [],
    reservation_owner,
  } = request;
  return {
    ...(agent_ids.length > 0 && { agentIds: agent_ids.map(({ value }) => asId<AgentId>(value)) }),
    ...(dynamic_ports > 0 && { dynamicPorts: dynamic_ports }),
    ...(networks.length > 0 && { networks }),
    ...(accepted_roles.length > 0 && { acceptedRoles: accepted_roles }),
    ...(reservation_owner !== undefined && { reservationOwner: reservation_owner }),
    ...(request.volume_disk_mb && { volumeDiskMb: request.volume_disk_mb }),
    ...(request.maintenance_lead !== undefined && {
      maintenanceLeadMs: Math.max(0, durationMs(request.maintenance_lead)),
    }),
    ...(request.uses_gpu_reserve === true && { usesGpuReserve: true }),
    ...(request.batch === true && { isBatch: true }),
    ...(group !== undefined && {
      replicas: { group, agentIds: replica_agent_ids.map((id) => asId<AgentId>(id)) },
    }),
  };
}

/** Images matter only among several architectures. Frameworks repeat their statements, which covers new agents. */
function imageFieldsOf(
  state: ClusterState,
  { container_images = [] }: Request,
): Pick<Needs, "containerImages"> {
  if (container_images.length === 0 || !dependsOnImages(state)) return {};
  const names = container_images.slice(0, DEMAND_NAMES_MAX).map(parseImageName);
  return { containerImages: names.flatMap((name) => (name.ok ? name.value : [])) };
}

function roleOf({ resources = [] }: Request, { spec }: Framework): Result<RoleName, string> {
  const named = [...allocationRoles(resources)].map((role) => asId<RoleName>(role));
  if (named.length > 1) return err("Its resources are allocated to more than one role");
  const [role, other] = named.length === 0 ? spec.roles : named;
  if (role === undefined || other !== undefined)
    return err(
      "Its resources need 'allocation_info.role', because the framework does not have exactly one role",
    );
  return spec.roles.includes(role) ? ok(role) : err(`The framework is not subscribed to role '${role}'`);
}
