// Assigns whole GPUs to containers, from launch until exit. An executor's GPUs change with its tasks. Assignments are
// checkpointed with the containers, so they survive an agent restart.
import type { Resource, TaskInfo } from "../contract/types.ts";
import { type Core, frameworkCan, perform, saveContainer, tasksIn } from "./core.ts";
import { type ContainerRecord, isTerminal, kindOf } from "./records.ts";
import type { ContainerSpec } from "./runtime.ts";

export const GPUS_IN_PARTS = "fractional gpus";

export function gpusOf(resources: readonly Resource[] | undefined): number {
  const amounts = (resources ?? []).filter(({ name }) => name === "gpus");
  return amounts.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}

/** Returns the unsupported part of a GPU request, phrased to follow "does not support: ", or null. */
export function faultOfGpus(
  task: Pick<TaskInfo, "executor" | "resources">,
  hasImage: boolean,
): string | null {
  const [own, executors] = [gpusOf(task.resources), gpusOf(task.executor?.resources)];
  if (own + executors === 0) return null;
  if (!hasImage)
    return `gpus (${task.executor === undefined ? "a task" : "an executor"} without image runs as a plain process)`;
  return Number.isInteger(own) && Number.isInteger(executors) ? null : GPUS_IN_PARTS;
}

/**
 * Assigns GPUs to a container that is about to launch. A nested container also gets its parent's GPUs.
 * @returns the updated record
 */
export function holdGpus(core: Core, container: ContainerRecord): ContainerRecord {
  const shared = gpusAround(core, container);
  const own = wishedBy(core, container);
  const possible = mayGetMore(core, container) ? { possible: core.settings.gpus ?? [] } : {};
  if (own + shared.length === 0 && possible.possible === undefined) return container;
  const devices = [...shared, ...freeGpus(core, container).slice(0, own)];
  const spec = { ...container.spec, gpus: { wished: own + shared.length, devices, ...possible } };
  const holding = { ...container, spec };
  core.containers.set(container.containerId, holding);
  saveContainer(core, holding);
  return holding;
}

/** Call when a running executor's task is added or terminates. */
export function followGpus(core: Core, container: ContainerRecord): void {
  const wished = wishedBy(core, container);
  const before = gpusNow(container);
  if (
    container.phase !== "running" ||
    container.spec.gpus?.possible === undefined ||
    wished === before.length
  )
    return;
  const free = freeGpus(core, container).filter((name) => !before.includes(name));
  const more = free.slice(0, Math.max(0, wished - before.length));
  container.gpus = [...before.slice(0, wished), ...more];
  saveContainer(core, container);
  perform(core, { do: "show-gpus", spec: specNow(core, container), pid: container.pid });
}

/** Returns the container's spec with its current GPUs. */
export function specNow(core: Core, container: ContainerRecord): ContainerSpec {
  const { spec } = container;
  const wished = wishedBy(core, container);
  if (spec.gpus === undefined && wished === 0) return spec;
  return { ...spec, gpus: { ...spec.gpus, wished, devices: gpusNow(container) } };
}

function gpusNow({ gpus, spec }: ContainerRecord): readonly string[] {
  return gpus ?? spec.gpus?.devices ?? [];
}

/** Returns the number of GPUs that the executor and its live tasks request. */
function wishedBy(core: Core, { containerId, executor }: ContainerRecord): number {
  const tasks = tasksIn(core, containerId).filter(({ state }) => !isTerminal(state));
  return tasks.reduce((sum, { info }) => sum + gpusOf(info.resources), gpusOf(executor?.resources));
}

/** Returns the parent's GPUs. A container without an image needs none, because it sees the host's devices. */
function gpusAround(core: Core, { parent, spec }: ContainerRecord): readonly string[] {
  const around = parent === undefined || spec.image === undefined ? undefined : core.containers.get(parent);
  return around === undefined ? [] : gpusNow(around);
}

function mayGetMore(core: Core, container: ContainerRecord): boolean {
  const { frameworkId, spec } = container;
  const isFit = kindOf(container) === "executor" && spec.image !== undefined;
  return isFit && (core.settings.gpus ?? []).length > 0 && frameworkCan(core, frameworkId, "GPU_RESOURCES");
}

function freeGpus(core: Core, { containerId }: ContainerRecord): readonly string[] {
  const others = [...core.containers.values()].filter(
    (each) => each.phase !== "ended" && each.containerId !== containerId,
  );
  const held = new Set(others.flatMap(gpusNow));
  return (core.settings.gpus ?? []).filter((name) => !held.has(name));
}
