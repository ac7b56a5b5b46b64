// The operator API's maintenance calls, with Mesos' error messages. The legacy endpoints use them too.
import type {
  InverseOfferStatus,
  MachineID,
  MaintenanceClusterStatus,
  MaintenanceClusterStatusDrainingMachine,
  MaintenanceSchedule,
} from "../../contract/types.ts";
import type { Command } from "../../state/commands.ts";
import { machineJson, machineKey, machineOf } from "../../state/machines.ts";
import type { ClusterState, MachineId } from "../../state/model.ts";
import { pairsOf } from "../../state/pairs.ts";
import { type ApiContext, replyToOutcome } from "../context.ts";
import { canonicalIp } from "../convert/addresses.ts";
import { machineFromWire, windowsFromWire } from "../convert/maintenance.ts";
import { timeInfo } from "../convert/times.ts";
import { badRequest, empty, type Reply } from "../http/reply.ts";

/** Includes the frameworks' responses to the inverse offers for draining machines. */
export function maintenanceStatus({ maintenance, agents }: ClusterState): MaintenanceClusterStatus {
  const statusesByMachine = new Map<string, InverseOfferStatus[]>();
  for (const [agentId, frameworkId, { answer: response }] of pairsOf(maintenance.inverse)) {
    const spec = agents.get(agentId)?.spec;
    if (response === null || spec === undefined) continue;
    const key = machineKey(machineOf(spec));
    const { status, at } = response;
    const offerStatus = { status, framework_id: { value: frameworkId }, timestamp: timeInfo(at) };
    statusesByMachine.set(key, [...(statusesByMachine.get(key) ?? []), offerStatus]);
  }
  const machines = [...maintenance.machines.values()];
  const draining = machines.filter(({ mode }) => mode === "draining");
  const down = machines.filter(({ mode }) => mode === "down");
  return {
    ...(draining.length === 0
      ? {}
      : { draining_machines: draining.map(({ id }) => withStatuses(id, statusesByMachine)) }),
    ...(down.length === 0 ? {} : { down_machines: down.map(({ id }) => id) }),
  };
}

function withStatuses(
  id: MachineId,
  statusesByMachine: ReadonlyMap<string, readonly InverseOfferStatus[]>,
): MaintenanceClusterStatusDrainingMachine {
  const statuses = statusesByMachine.get(machineKey(id));
  return statuses === undefined ? { id } : { id, statuses };
}

export async function updateSchedule(
  context: ApiContext,
  schedule: MaintenanceSchedule,
  requestUrl: string,
): Promise<Reply> {
  const error = validateSchedule(schedule);
  if (error !== null) return badRequest(error);
  return submit(
    context,
    { kind: "update-maintenance-schedule", windows: windowsFromWire(schedule) },
    requestUrl,
  );
}

export async function setMaintenanceMode(
  context: ApiContext,
  kind: "start-maintenance" | "stop-maintenance",
  ids: readonly MachineID[],
  requestUrl: string,
): Promise<Reply> {
  const machines = ids.map(machineFromWire);
  const error = machines.length === 0 ? "List of machines is empty" : validateMachines(machines);
  if (error !== null) return badRequest(error);
  return submit(context, { kind, machines }, requestUrl);
}

async function submit(context: ApiContext, command: Command, requestUrl: string): Promise<Reply> {
  return replyToOutcome(context, await context.master.submit(command), empty(200), requestUrl);
}

function validateSchedule({ windows = [] }: MaintenanceSchedule): string | null {
  for (const { machine_ids = [], unavailability } of windows) {
    if (machine_ids.length === 0) return "List of machines in the maintenance window is empty";
    const { duration } = unavailability;
    if (duration !== undefined && duration.nanoseconds < 0n) return "Unavailability 'duration' is negative";
  }
  return validateMachines(windows.flatMap(({ machine_ids = [] }) => machine_ids.map(machineFromWire)));
}

function validateMachines(machines: readonly MachineId[]): string | null {
  const seen = new Set<string>();
  for (const id of machines) {
    const { hostname = "", ip = "" } = id;
    if (hostname === "" && ip === "") return "Both 'hostname' and 'ip' for a machine are empty";
    if (ip !== "" && canonicalIp(ip) === null) return `Failed to parse IPv4: ${ip}`;
    const key = machineKey(id);
    if (seen.has(key)) return `Machine '${machineJson(id)}' appears more than once in the schedule`;
    seen.add(key);
  }
  return null;
}
