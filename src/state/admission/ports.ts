// The host ports that tasks need on an agent.
import type { Resources } from "../../allocator/index.ts";
import { agentTotal } from "../agent-resources.ts";
import { parsePlacement } from "../declarations/placement.ts";
import type { Agent } from "../model.ts";
import { PLACEMENT_PORTS_MAX } from "../named-volumes/limits.ts";
import { type PlannedTask, placementLabelOf } from "./tasks.ts";

/** A task that declares no ports may need the very ones that it has, unless the agent does not offer them at all. */
export function fixedPortsOf(tasks: readonly PlannedTask[], agent: Agent): readonly number[] {
  const ports = tasks.flatMap(
    (task) =>
      parsePlacement(placementLabelOf(task))?.ports ??
      listPorts(task.resources).filter((port) => hasPort(agentTotal(agent), port)),
  );
  return [...new Set(ports)];
}

export function hasPort(resources: Resources, port: number): boolean {
  return rangesOf(resources).some(({ begin, end }) => begin <= port && port <= end);
}

export function countPorts(resources: Resources): number {
  return rangesOf(resources).reduce((count, { begin, end }) => count + end - begin + 1, 0);
}

function listPorts(resources: Resources): readonly number[] {
  const ports: number[] = [];
  for (const { begin, end } of rangesOf(resources))
    for (let port = begin; port <= end && ports.length < PLACEMENT_PORTS_MAX; port++) ports.push(port);
  return ports;
}

function rangesOf(resources: Resources) {
  return resources.flatMap(({ name, value }) =>
    name === "ports" && value.kind === "ranges" ? value.ranges : [],
  );
}
