// Finds the agents that a container is drawn to. Compose creates all containers before it starts any, so the first
// launch also has to suit the containers that share volumes or a network namespace with this one, directly or through others.
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import type { Tracked } from "./model.ts";
import type { Step } from "./step.ts";

/** @returns undefined if any agent will do */
export function eligibleAgents(
  { state, builder }: Pick<Step, "state" | "builder">,
  container: Tracked,
  volumes: ReadonlyMap<string, VolumeInfo>,
): readonly string[] | undefined {
  if (container.home !== undefined) return [container.home.agentId];
  const related = new Set([container]);
  const visitedVolumes = new Set<string>();
  let allowed: readonly string[] | undefined;
  for (const each of related) {
    const names = builder.volumesOf(each).flatMap(({ name }) => (volumes.get(name)?.isFree ? [] : name));
    const existing = names.map((name) => volumes.get(name)).find((volume) => volume !== undefined);
    const agentId = existing?.agentId ?? each.home?.agentId;
    if (agentId !== undefined)
      return (container.definition.agentIds ?? [agentId]).filter((id) => id === agentId);
    allowed ??= each.definition.agentIds;
    for (const id of [
      each.definition.networkContainerId ?? each.id,
      ...(state.networkSharers.get(each.id) ?? []),
    ])
      related.add(state.containers.get(id) ?? each);
    for (const name of names.filter((name) => !visitedVolumes.has(name))) {
      visitedVolumes.add(name);
      for (const id of state.volumeUsers.get(name) ?? []) related.add(state.containers.get(id) ?? each);
    }
  }
  return allowed;
}
