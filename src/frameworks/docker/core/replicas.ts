// The containers of one Compose service are replicas, and are spread like the instances of a service.
import type { Location } from "../../../placement/rank.ts";
import type { CoreState, Tracked } from "./model.ts";

/** Undefined for a container that Compose did not create. */
export function replicaSetOf({ namespace, definition }: Tracked): string | undefined {
  const { "com.docker.compose.project": project, "com.docker.compose.service": service } =
    definition.config.Labels;
  return service === undefined ? undefined : `${namespace} ${project} ${service}`;
}

/** @param offered by agent id; only an offer tells an agent's zone */
export function replicasOf(
  { replicaSets, containers }: CoreState,
  container: Tracked,
  offered: ReadonlyMap<string, Location>,
): readonly Location[] {
  const ids = replicaSets.get(replicaSetOf(container) ?? "") ?? [];
  return [...ids].flatMap((id) => offered.get(containers.get(id)?.home?.agentId ?? "") ?? []);
}
