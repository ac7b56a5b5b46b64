// Adopts the containers that were started after the backup from which the store was restored.
import { volumeRequests } from "../../../contract/named-volumes.ts";
import type { Finding, Survivor, Survivors } from "../../runtime/survivors.ts";
import type { ContainerDefinition } from "../model.ts";
import { dockerVolumeName } from "../volumes/names.ts";
import { RUNS_RETAINED_MAX } from "./limits.ts";
import type { CoreState, Tracked } from "./model.ts";
import { homeOf } from "./offers.ts";
import { call, containerIdOf, drop, type Step, save } from "./step.ts";

/** Later launches get task ids that nobody has seen. */
export function adjustToRestore(step: Step, idBase: number): void {
  for (const container of [...step.state.containers.all()])
    save(step, container, { launches: Math.max(container.launches, idBase) });
}

export function namespaceOfSurvivor({ role }: Survivor): string {
  return role === "*" ? "" : role;
}

/** Whether the task runs the definition's image and command. The values of its variables are secret. */
export function runsDefinition({ info }: Survivor, { imageReference, config }: ContainerDefinition): boolean {
  const argv = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  const isSameCommand = JSON.stringify(info.command?.arguments ?? []) === JSON.stringify(argv);
  return isSameCommand && info.container?.docker?.image === imageReference;
}

export function classify(state: CoreState, task: Survivor, live: Survivors["live"]): Finding {
  const container = ownerOf(state, task, live);
  const namespace = namespaceOfSurvivor(task);
  const owner = namespace === "" ? task.info.name : `${namespace}/${task.info.name}`;
  if (container === undefined) return { state: "orphan", kind: "container", owner };
  return {
    state: runsDefinition(task, container.definition) ? "adopted" : "changed",
    kind: "container",
    owner,
  };
}

/** Compose replaces a container with one that has the same name and a new id. */
function ownerOf({ containers }: CoreState, task: Survivor, live: Survivors["live"]): Tracked | undefined {
  const same = containers.get(containerIdOf(task.info.task_id.value));
  // A container that gets an orphan's name by a rename is not its owner.
  if (same !== undefined || task.isClaimed) return same;
  const namesake = containers.named(namespaceOfSurvivor(task), task.info.name);
  return live.has(namesake?.task?.id ?? "") ? undefined : namesake;
}

export function adopt(step: Step, { tasks, live }: Survivors, idBase: number): void {
  for (const task of tasks) {
    const owner = ownerOf(step.state, task, live);
    const taskId = task.info.task_id.value;
    const isKnown = owner?.task?.id === taskId || owner?.runs.some((run) => run.taskId === taskId);
    if (owner !== undefined && !isKnown) adoptTask(step, owner, task, idBase);
  }
}

/** The task counts as launching until the reconciliation has reported its state and address. */
function adoptTask(step: Step, owner: Tracked, task: Survivor, idBase: number): void {
  const taskId = task.info.task_id.value;
  const id = containerIdOf(taskId);
  const home = homeOf(task.agent);
  const definition = withVolumesOf(task, owner);
  const isReplaced = id !== owner.id;
  // The indexes assume that ids and mounts never change.
  if (isReplaced || definition !== owner.definition) drop(step, owner);
  const run = { taskId, agentId: home.agentId, agentAddress: home.address };
  save(step, owner, {
    id,
    definition,
    home,
    layerAgentId: home.agentId,
    goal: "start",
    restartAt: undefined,
    launches: Math.max(owner.launches, idBase),
    task: { id: taskId, phase: "launching" },
    runs: [...(isReplaced ? [] : owner.runs), run].slice(-RUNS_RETAINED_MAX),
    ports: isReplaced ? [] : owner.ports,
  });
  call(step, { kind: "reconcile", tasks: [{ taskId, agentId: home.agentId }] });
}

/** Anonymous volumes have random names. Returns the same definition if nothing changes. */
function withVolumesOf({ info }: Survivor, { namespace, definition }: Tracked): ContainerDefinition {
  const requests = volumeRequests(info.container);
  const mounts = definition.mounts.map((mount) => {
    const used = requests.ok && requests.value.find((each) => each.containerPath === mount.Destination);
    const Name = used && mount.Name !== undefined ? dockerVolumeName(namespace, used.name) : mount.Name;
    return Name === undefined || Name === mount.Name ? mount : { ...mount, Name };
  });
  return mounts.every((mount, at) => mount === definition.mounts[at])
    ? definition
    : { ...definition, mounts };
}
