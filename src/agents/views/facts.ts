// The read-only part of the supervisor's state from which the views are rendered.

import type { ContainerId } from "../../kernel/ids.ts";
import type { Core } from "../core.ts";
import { type ContainerRecord, kindOf, type TaskRecord } from "../records.ts";

export type AgentFacts = Readonly<
  Pick<
    Core,
    | "agentId"
    | "childrenOf"
    | "containers"
    | "containersOf"
    | "drain"
    | "drainSinceMs"
    | "frameworks"
    | "history"
    | "sandboxes"
    | "settings"
    | "streamOf"
    | "tasks"
    | "tasksOf"
    | "traffic"
  >
>;

/** Returns a framework's top-level containers, each of which represents an executor. */
export function executorsIn(facts: AgentFacts, frameworkId: string): readonly ContainerRecord[] {
  const all = [...(facts.containersOf.get(frameworkId) ?? [])].flatMap(
    (id) => facts.containers.get(id) ?? [],
  );
  return all.filter(({ parent }) => parent === undefined);
}

/** Returns the tasks of a container and of its nested containers. */
export function tasksWithin(facts: AgentFacts, id: ContainerId): readonly TaskRecord[] {
  const own = [...(facts.tasksOf.get(id) ?? [])].flatMap((key) => facts.tasks.get(key) ?? []);
  const inner = [...(facts.childrenOf.get(id) ?? [])].flatMap((child) => tasksWithin(facts, child));
  return [...own, ...inner];
}

export function isStandalone(container: ContainerRecord): boolean {
  return kindOf(container) === "standalone";
}
