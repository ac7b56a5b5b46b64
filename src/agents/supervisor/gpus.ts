// Assigns whole GPUs to containers, from launch until exit. An executor's GPUs change with its tasks. Assignments are
// checkpointed with the containers, so they survive an agent restart.
import type { Resource, TaskInfo } from "../../contract/types.ts";
import { type ContainerRecord, isTerminal, kindOf } from "../checkpoints/records.ts";
import type { ContainerSpec } from "../runtime.ts";
import { type Core, emitEffect, hasCapability, saveContainer, tasksIn } from "./core.ts";

export const FRACTIONAL_GPUS = "fractional gpus";

export function countGpus(resources: readonly Resource[] | undefined): number {
  const amounts = (resources ?? []).filter(({ name }) => name === "gpus");
  return amounts.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}

/** Returns the unsupported part of a GPU request, phrased to follow "does not support: ", or null. */
export function validateGpus(
  task: Pick<TaskInfo, "executor" | "resources">,
  hasImage: boolean,
): string | null {
  const [own, executors] = [countGpus(task.resources), countGpus(task.executor?.resources)];
  if (own + executors === 0) return null;
  if (!hasImage)
    return `gpus (${task.executor === undefined ? "a task" : "an executor"} without image runs as a plain process)`;
  return Number.isInteger(own) && Number.isInteger(executors) ? null : FRACTIONAL_GPUS;
}

/**
 * Assigns GPUs to a container that is about to launch. A nested container also gets its parent's GPUs.
 * @returns the updated record
 */
export function assignGpus(core: Core, container: ContainerRecord): ContainerRecord {
  const shared = parentGpus(core, container);
  const own = requestedGpus(core, container);
  const possible = canAddGpus(core, container) ? { possible: core.settings.gpus ?? [] } : {};
  if (own + shared.length === 0 && possible.possible === undefined) return container;
  const devices = [...shared, ...freeGpus(core, container).slice(0, own)];
  const spec = { ...container.spec, gpus: { wished: own + shared.length, devices, ...possible } };
  const updated = { ...container, spec };
  core.containers.set(container.containerId, updated);
  saveContainer(core, updated);
  return updated;
}

/** Call when a running executor's task is added or terminates. */
export function updateExecutorGpus(core: Core, container: ContainerRecord): void {
  const requested = requestedGpus(core, container);
  const before = currentGpus(container);
  if (
    container.phase !== "running" ||
    container.spec.gpus?.possible === undefined ||
    requested === before.length
  )
    return;
  const free = freeGpus(core, container).filter((name) => !before.includes(name));
  const more = free.slice(0, Math.max(0, requested - before.length));
  container.gpus = [...before.slice(0, requested), ...more];
  saveContainer(core, container);
  emitEffect(core, { do: "update-gpus", spec: currentSpec(core, container), pid: container.pid });
}

/** Returns the container's spec with its current GPUs. */
export function currentSpec(core: Core, container: ContainerRecord): ContainerSpec {
  const { spec } = container;
  const requested = requestedGpus(core, container);
  if (spec.gpus === undefined && requested === 0) return spec;
  return { ...spec, gpus: { ...spec.gpus, wished: requested, devices: currentGpus(container) } };
}

function currentGpus({ gpus, spec }: ContainerRecord): readonly string[] {
  return gpus ?? spec.gpus?.devices ?? [];
}

/** Returns the number of GPUs that the executor and its live tasks request. */
function requestedGpus(core: Core, { containerId, executor }: ContainerRecord): number {
  const tasks = tasksIn(core, containerId).filter(({ state }) => !isTerminal(state));
  return tasks.reduce((sum, { info }) => sum + countGpus(info.resources), countGpus(executor?.resources));
}

/** Returns the parent's GPUs. A container without an image needs none, because it sees the host's devices. */
function parentGpus(core: Core, { parent, spec }: ContainerRecord): readonly string[] {
  const parentContainer =
    parent === undefined || spec.image === undefined ? undefined : core.containers.get(parent);
  return parentContainer === undefined ? [] : currentGpus(parentContainer);
}

function canAddGpus(core: Core, container: ContainerRecord): boolean {
  const { frameworkId, spec } = container;
  const isEligible = kindOf(container) === "executor" && spec.image !== undefined;
  return (
    isEligible && (core.settings.gpus ?? []).length > 0 && hasCapability(core, frameworkId, "GPU_RESOURCES")
  );
}

function freeGpus(core: Core, { containerId }: ContainerRecord): readonly string[] {
  const others = [...core.containers.values()].filter(
    (other) => other.phase !== "ended" && other.containerId !== containerId,
  );
  const held = new Set(others.flatMap(currentGpus));
  return (core.settings.gpus ?? []).filter((name) => !held.has(name));
}
