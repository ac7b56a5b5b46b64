// The agent list and details views: address, state, and total and used resources.

import { formatResources } from "../../allocator/index.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../kernel/agents/gpu-type.ts";
import { agentName, NAME_ATTRIBUTE } from "../../kernel/agents/name.ts";
import type { Oversubscription } from "../../kernel/agents/oversubscription.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";
import { exclusionOf } from "../../state/drains/queries.ts";
import { conditionKey } from "../../state/health/conditions.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { amountsOf } from "./amounts.ts";
import { heldByAgent } from "./held.ts";
import { countTasks } from "./maintenance.ts";
import { agentUsage } from "./usage.ts";

/** The fields that end in `Used` are allocations, not measurements. */
export type AgentRow = ReturnType<typeof agentRow>;
export type AgentDetail = NonNullable<ReturnType<typeof agentDetail>>;

export function* agentRows(state: ClusterState): Generator<AgentRow> {
  const held = heldByAgent(state);
  for (const agent of state.agents.values()) yield agentRow(state, agent, held);
}

export function agentRow(state: ClusterState, agent: Agent, held = heldByAgent(state)) {
  const { spec, connection } = agent;
  const total = amountsOf(spec.resources);
  const used = agentUsage(state, agent);
  const has = (type: "disk-low" | "disk-full") =>
    state.conditions.size > 0 && state.conditions.has(conditionKey({ subject: "agent", id: agent.id, type }));
  return {
    id: agent.id,
    host: spec.hostname,
    ...(NAME_ATTRIBUTE in spec.attributes && { name: agentName(spec) }),
    ip: spec.ip ?? null,
    port: spec.port,
    state: connection.kind,
    version: spec.version,
    keptOut: agent.deactivation === undefined ? null : exclusionOf(agent),
    tasks: countTasks(agent),
    cpus: total.cpus,
    cpusUsed: used.cpus,
    mem: total.mem,
    memUsed: used.mem,
    disk: total.disk,
    diskUsed: used.disk,
    diskPressure: has("disk-full") ? "full" : has("disk-low") ? "low" : "none",
    gpus: total.gpus,
    gpusUsed: used.gpus,
    ...(held.has(agent.id) && { held: amountsOf(held.get(agent.id) ?? []) }),
    ...(agent.oversubscription && revocableFields(state, agent, agent.oversubscription)),
    ...(total.gpus > 0 && { gpuType: spec.attributes[GPU_TYPE_ATTRIBUTE] ?? null }),
  };
}

function revocableFields(state: ClusterState, agent: Agent, { gate, cpuMillis, memoryMb }: Oversubscription) {
  const used = agentUsage(state, agent, (resources) => resources.filter(isRevocable));
  const revocable = { gate, cpus: cpuMillis / 1_000, cpusUsed: used.cpus, mem: memoryMb, memUsed: used.mem };
  return { revocable };
}

/** Returns null for an unknown ID. */
export function agentDetail(state: ClusterState, id: string) {
  const agent = state.agents.values().find((candidate) => candidate.id === id);
  if (agent === undefined) return null;
  const { spec, registeredAt, reregisteredAt, tasks, connection } = agent;
  return {
    ...agentRow(state, agent),
    attributes: spec.attributes,
    resources: formatResources(spec.resources),
    registeredAt,
    reregisteredAt,
    /** When it became disconnected or unreachable. */
    ...(connection.kind !== "connected" && { absentSince: connection.since }),
    frameworks: [...tasks].map(([frameworkId, { size }]) => ({
      id: frameworkId,
      name: state.frameworks.get(frameworkId)?.spec.name ?? "",
      tasks: size,
    })),
  };
}
