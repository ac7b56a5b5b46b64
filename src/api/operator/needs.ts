// Lists the objects that each operator call must be authorized for. A call that is not listed requires its permissions
// on all objects.
import { workloadsOf } from "../../access/workloads.ts";
import type { Named } from "../../contract/master-calls.ts";
import type { Need, Permission, Subject } from "../../contract/permissions.ts";
import type { MachineID, MasterCall, MasterCallType, Resource } from "../../contract/types.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import type { ClusterState, Framework } from "../../state/model.ts";

type NeedsOf = (call: MasterCall, state: ClusterState) => readonly Need[];

export const CALL_NEEDS: { readonly [Type in Named<MasterCallType>]?: NeedsOf } = {
  UPDATE_WEIGHTS: ({ update_weights }) =>
    forEach("update_weights", (update_weights?.weight_infos ?? []).map(roleOf)),
  UPDATE_QUOTA: ({ update_quota }) =>
    forEach("update_quotas", (update_quota?.quota_configs ?? []).map(roleOf)),
  SET_QUOTA: ({ set_quota }) => forEach("update_quotas", [roleOf(set_quota?.quota_request ?? {})]),
  REMOVE_QUOTA: ({ remove_quota }) => forEach("update_quotas", [roleOf(remove_quota ?? {})]),
  TEARDOWN: ({ teardown }, { frameworks }) => {
    const framework = frameworks.get(asId<FrameworkId>(teardown?.framework_id.value ?? ""));
    return forEach("teardown_frameworks", framework === undefined ? [{}] : [frameworkSubject(framework)]);
  },
  RESERVE_RESOURCES: ({ reserve_resources }) => [
    ...forEach("reserve_resources", (reserve_resources?.resources ?? []).map(reservationOf)),
    ...(reserve_resources?.source ?? [])
      .filter(isReserved)
      .map((source) => ({ permission: "unreserve_resources" as const, subject: reservationOf(source) })),
  ],
  UNRESERVE_RESOURCES: ({ unreserve_resources }) =>
    forEach("unreserve_resources", (unreserve_resources?.resources ?? []).map(reservationOf)),
  CREATE_VOLUMES: ({ create_volumes }) =>
    forEach("create_volumes", (create_volumes?.volumes ?? []).map(volumeOf)),
  DESTROY_VOLUMES: ({ destroy_volumes }) =>
    forEach("destroy_volumes", (destroy_volumes?.volumes ?? []).map(volumeOf)),
  GROW_VOLUME: ({ grow_volume }) =>
    forEach("resize_volumes", grow_volume === undefined ? [] : [volumeOf(grow_volume.volume)]),
  SHRINK_VOLUME: ({ shrink_volume }) =>
    forEach("resize_volumes", shrink_volume === undefined ? [] : [volumeOf(shrink_volume.volume)]),
  UPDATE_MAINTENANCE_SCHEDULE: ({ update_maintenance_schedule }) => {
    const windows = update_maintenance_schedule?.schedule.windows ?? [];
    const machines = windows.flatMap(({ machine_ids = [] }) => machine_ids);
    return forEach("update_maintenance_schedules", machines.map(machineOf));
  },
  START_MAINTENANCE: ({ start_maintenance }) =>
    forEach("start_maintenances", (start_maintenance?.machines ?? []).map(machineOf)),
  STOP_MAINTENANCE: ({ stop_maintenance }) =>
    forEach("stop_maintenances", (stop_maintenance?.machines ?? []).map(machineOf)),
  DRAIN_AGENT: ({ drain_agent }) => forEach("drain_agents", [agentOf(drain_agent)]),
  DEACTIVATE_AGENT: ({ deactivate_agent }) => forEach("deactivate_agents", [agentOf(deactivate_agent)]),
  REACTIVATE_AGENT: ({ reactivate_agent }) => forEach("reactivate_agents", [agentOf(reactivate_agent)]),
  MARK_AGENT_GONE: ({ mark_agent_gone }) => forEach("mark_agents_gone", [agentOf(mark_agent_gone)]),
};

export function frameworkSubject({ id, spec }: Framework): Subject {
  return {
    id,
    user: spec.user,
    ...(spec.principal === null ? {} : { principal: spec.principal }),
    ...workloadsOf(spec.name),
  };
}

/**
 * A call that names no object is authorized for all objects, so that only an authorized client sees its validation
 * error.
 */
function forEach(permission: Permission, subjects: readonly Subject[]): readonly Need[] {
  return (subjects.length === 0 ? [{}] : subjects).map((subject) => ({ permission, subject }));
}

function roleOf({ role = "" }: { readonly role?: string }): Subject {
  return { role };
}

function isReserved({ role = "*", reservations = [] }: Resource): boolean {
  return reservations.length > 0 || role !== "*";
}

/** Uses the innermost reservation, in either reservation format. */
function reservationOf({ role = "*", reservation, reservations = [] }: Resource): Subject {
  const innermost = reservations.at(-1) ?? { ...reservation, role };
  const { principal } = innermost;
  return { role: innermost.role ?? "*", ...(principal === undefined ? {} : { principal }) };
}

function volumeOf(resource: Resource): Subject {
  const persistence = resource.disk?.persistence;
  return {
    role: reservationOf(resource).role ?? "*",
    ...(persistence === undefined ? {} : { id: persistence.id }),
    ...(persistence?.principal === undefined ? {} : { principal: persistence.principal }),
  };
}

function machineOf({ hostname, ip }: MachineID): Subject {
  return { id: hostname ?? ip ?? "" };
}

function agentOf(part: { readonly agent_id: { readonly value: string } } | undefined): Subject {
  return { id: part?.agent_id.value ?? "" };
}
