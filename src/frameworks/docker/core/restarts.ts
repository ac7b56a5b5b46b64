// Tells the master which containers will start again, so that it holds their resources and their quota.
import type { Restart } from "../../sdk/pure.ts";
import type { Container } from "../model.ts";
import type { CoreState, Tracked } from "./model.ts";
import { replicaSetOf } from "./replicas.ts";
import { roleOf, type Step } from "./step.ts";

/** Undefined without a restart policy. A container that Compose recreates is in the group of its predecessor. */
export function restartGroupOf({ id, definition }: Pick<Container, "id" | "definition">): string | undefined {
  if (!["always", "unless-stopped", "on-failure"].includes(definition.hostConfig.RestartPolicy.Name))
    return undefined;
  const label = (name: string) => definition.config.Labels[`com.docker.compose.${name}`];
  return label("oneoff") === "False" ? ["project", "service", "container-number"].map(label).join("/") : id;
}

export function restartsOf({ containers }: CoreState): readonly Restart[] {
  const restarts: Restart[] = [];
  for (const container of containers.all()) {
    const group = willStart(container) ? restartGroupOf(container) : undefined;
    if (group !== undefined) restarts.push({ group, role: roleOf(container), demandName: container.name });
  }
  return restarts;
}

function willStart(container: Tracked): boolean {
  const { task, goal } = container;
  if (task === undefined) return goal !== undefined || mayBeSuccessor(container);
  return task.isUnreachable === true && task.isStoppedByUser !== true;
}

/** Compose creates the new container before it stops the old one, and starts it after its dependencies. */
function mayBeSuccessor(container: Tracked): boolean {
  return container.status === "created" && replicaSetOf(container) !== undefined;
}

/** Returns the field of a KILL for a container that restarts or is recreated. */
export function restartOnKill({ state, builder }: Step, container: Tracked) {
  const group = restartGroupOf(container);
  if (group === undefined) return {};
  const replicas = [...(state.replicaSets.get(replicaSetOf(container) ?? "") ?? [])].flatMap(
    (id) => state.containers.get(id) ?? [],
  );
  const next =
    container.task?.stop?.cause === "restart"
      ? container
      : replicas.find(
          (each) => each.id !== container.id && mayBeSuccessor(each) && restartGroupOf(each) === group,
        );
  return next === undefined ? {} : { restart: builder.describe(next).resources };
}
