// Machine maintenance. A machine is up, draining (scheduled, which only notifies frameworks) or down.

import { isCalled } from "../../../kernel/agents/name.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { CommandOf, Context, StartMaintenance } from "../../commands.ts";
import type { Event } from "../../events.ts";
import { MACHINES_MAX, RESCINDED_OFFERS_MAX, TASKS_AT_ONCE_MAX } from "../../limits.ts";
import { agentsOn, machineJson, machineKey, machineNames, machineOf } from "../../machines.ts";
import type { ClusterState, MachineId, MaintenanceWindow, Unavailability } from "../../model.ts";
import { accepted, type Decision, partiallyAccepted, rejected } from "../decision.ts";
import { connectionIdOf, decideReactivate } from "./availability.ts";
import { disconnectionEvents, planAgentRemoval, type RemovalNotice, rescissionEvents } from "./removal.ts";

const DOWN: RemovalNotice = { cause: "maintenance", message: "Operator initiated 'Machine DOWN'" };

/** Rescinds the offers of agents whose unavailability changes, so that new offers carry the current schedule. */
export function decideSchedule(state: ClusterState, windows: readonly MaintenanceWindow[]): Decision {
  const planned = new Map<string, Unavailability>();
  for (const { machines, unavailability } of windows) {
    for (const id of machines) planned.set(machineKey(id), unavailability);
  }
  if (planned.size > MACHINES_MAX) {
    return rejected(
      "maintenance-refused",
      `More than ${MACHINES_MAX} machines in the schedule (MACHINES_MAX)`,
    );
  }
  for (const [key, { id, mode }] of state.maintenance.machines) {
    if (mode === "draining" || planned.has(key)) continue;
    const text = `Machine '${machineJson(id)}' is deactivated and cannot be removed from the schedule`;
    return rejected("maintenance-refused", text);
  }
  const events: Event[] = [];
  for (const agent of agentsOn(state, changedMachines(state, planned), "registered")) {
    if (events.length >= RESCINDED_OFFERS_MAX) break;
    pushAll(events, rescissionEvents(state, agent, "maintenance-scheduled"));
  }
  return accepted([...events, { kind: "MaintenanceScheduled", windows }, ...reactivations(state, planned)]);
}

/** Changes the window of some hosts, and keeps the rest of the schedule. A scheduled host may have lost its agents. */
export function decideWindow(
  state: ClusterState,
  { hosts, unavailability, drain }: CommandOf<"set-maintenance-window">,
): Decision {
  const { windows } = state.maintenance;
  const wanted = new Set(hosts.map((host) => host.toLowerCase()));
  const isWanted = (id: MachineId) => machineNames(id).some((name) => wanted.has(name));
  const known = [
    ...windows.flatMap(({ machines }) => machines),
    ...[...state.agents.values()].map(({ spec }) => machineOf(spec)),
  ];
  const machines = [...new Map(known.filter(isWanted).map((id) => [machineKey(id), id])).values()];
  const found = new Set(machines.flatMap(machineNames));
  const unknown = hosts.find((host) => !found.has(host.toLowerCase()));
  if (unknown !== undefined) return rejected("maintenance-refused", unknownHostText(state, unknown));
  const others = windows
    .map((window) => ({ ...window, machines: window.machines.filter((id) => !isWanted(id)) }))
    .filter((window) => window.machines.length > 0);
  if (unavailability === null) return decideSchedule(state, others);
  const decision = decideSchedule(state, [...others, { machines, unavailability }]);
  const hadDrain = machines.some((id) => state.maintenance.machines.get(machineKey(id))?.drain !== undefined);
  if (decision.kind === "rejected" || (drain === undefined && !hadDrain)) return decision;
  return accepted([
    ...decision.events,
    { kind: "WindowDrainSet", machines, drain: drain ? { ...drain, id: state.eventCount } : null },
  ]);
}

/** Reactivates the agents that a window has drained, when their machine leaves the schedule. */
function reactivations(state: ClusterState, planned: ReadonlyMap<string, Unavailability>): readonly Event[] {
  const ended = [...state.maintenance.machines.keys()].filter((key) => !planned.has(key));
  return (ended.length === 0 ? [] : agentsOn(state, new Set(ended), "all")).flatMap(({ id, drainRun }) => {
    if (drainRun?.isForWindow !== true || !drainRun.hasDeactivated || drainRun.step === "failed") return [];
    const decision = decideReactivate(state, { kind: "reactivate-agent", agentId: id, cancelsDrain: true });
    return decision.kind === "rejected" ? [] : decision.events;
  });
}

/** Returns the machines that are added, removed or rescheduled. */
function changedMachines(
  state: ClusterState,
  planned: ReadonlyMap<string, Unavailability>,
): ReadonlySet<string> {
  const { machines } = state.maintenance;
  return new Set(
    [...machines.keys(), ...planned.keys()].filter((key) => {
      const [before, now] = [machines.get(key)?.unavailability, planned.get(key)];
      return before?.start !== now?.start || before?.duration !== now?.duration;
    }),
  );
}

/**
 * Removes the machines' agents one by one. Unreachable agents are skipped; they are rejected when they reregister. If
 * this takes several entries, the last one marks the machines down, so after a leader change the operator can repeat
 * the call to finish.
 */
export function decideStartMaintenance(
  state: ClusterState,
  command: StartMaintenance,
  context: Context,
): Decision {
  const { machines, begun } = command;
  if (begun === undefined) {
    const error = validateMachines(
      state,
      machines,
      "draining",
      "is not in DRAINING mode and cannot be brought down",
    );
    if (error !== null) return rejected("maintenance-refused", error);
  }
  const events: Event[] = [];
  const keys = new Set(machines.map(machineKey));
  let pendingConnectionId = begun?.connectionId ?? null;
  for (const agent of agentsOn(state, keys, "registered")) {
    const maxEvents = TASKS_AT_ONCE_MAX - events.length;
    if (maxEvents <= 0)
      return partiallyAccepted(events, { ...command, begun: { connectionId: pendingConnectionId } });
    const connectionId = pendingConnectionId ?? connectionIdOf(agent);
    pendingConnectionId = null;
    const removal = planAgentRemoval(state, agent, DOWN, connectionId, maxEvents, context.wall);
    if (!removal.isComplete) {
      const disconnection = disconnectionEvents(state, agent, connectionId ?? "", "agent-removed", context);
      return partiallyAccepted([...events, ...disconnection, ...removal.events], {
        ...command,
        begun: { connectionId },
      });
    }
    pushAll(events, removal.events);
  }
  return accepted([...events, { kind: "MaintenanceStarted", machines }]);
}

export function decideStopMaintenance(state: ClusterState, machines: readonly MachineId[]): Decision {
  const error = validateMachines(state, machines, "down", "is not in DOWN mode and cannot be brought up");
  if (error !== null) return rejected("maintenance-refused", error);
  return accepted([{ kind: "MaintenanceStopped", machines }]);
}

function validateMachines(
  { maintenance }: ClusterState,
  machines: readonly MachineId[],
  mode: "draining" | "down",
  wrongModeMessage: string,
): string | null {
  for (const id of machines) {
    const known = maintenance.machines.get(machineKey(id));
    const subject = `Machine '${machineJson(id)}'`;
    if (known === undefined) return `${subject} is not part of a maintenance schedule`;
    if (known.mode !== mode) return `${subject} ${wrongModeMessage}`;
  }
  return null;
}

function unknownHostText({ agents }: ClusterState, host: string): string {
  const named = agents.values().find(({ spec }) => isCalled(spec, host));
  return named === undefined
    ? `No agent has the hostname or IP address '${host}'`
    : `'${host}' is the name of an agent, but a window applies to all agents of a host: use '${named.spec.hostname}'`;
}
