// The maintenance view: scheduled maintenance windows, and drained or deactivated agents with their remaining tasks.

import { declaredName } from "../../kernel/agents/name.ts";
import { exclusionOf } from "../../state/drains/queries.ts";
import { LAST_DATE_MS, machineKey, machineOf, machineText, nanosToDateMs } from "../../state/machines.ts";
import type { Agent, ClusterState, Machine } from "../../state/model.ts";

export function maintenanceView(state: ClusterState) {
  const byMachine = Map.groupBy(state.agents.values(), ({ spec }) => machineKey(machineOf(spec)));
  const machines = [...state.maintenance.machines].map(([key, machine]) =>
    machineRow(machine, byMachine.get(key) ?? []),
  );
  const agents = [...state.agents.values()].flatMap((agent) => deactivatedAgentRow(agent) ?? []);
  return { machines, agents };
}

function machineRow({ id, mode, unavailability: { start, duration } }: Machine, agents: readonly Agent[]) {
  const from = nanosToDateMs(start);
  return {
    name: machineText(id),
    state: mode === "down" ? "down" : "planned",
    from,
    /** Null for an indefinite window. */
    until: duration === null ? null : Math.min(LAST_DATE_MS, from + nanosToDateMs(duration)),
    agents: agents.length,
    tasks: agents.reduce((sum, agent) => sum + countTasks(agent), 0),
  };
}

/** Returns null for an active agent. */
function deactivatedAgentRow(agent: Agent) {
  const { id, spec, deactivation } = agent;
  if (deactivation === undefined) return null;
  const { since, drain } = deactivation;
  return {
    id,
    host: spec.hostname,
    agentName: declaredName(spec),
    state: exclusionOf(agent),
    since: drain?.since ?? since,
    willGo: drain?.markGone === true,
    tasks: countTasks(agent),
  };
}

export function countTasks({ tasks }: Agent): number {
  return tasks.values().reduce((sum, { size }) => sum + size, 0);
}
