// Assigns whole GPUs to containers, from launch until exit. An executor's GPUs change with its tasks. Assignments are
// checkpointed with the containers, so they survive an agent restart.
import {
  type AgentGpus,
  GPUS_VARIABLE,
  parseExecutorLabels,
  TASK_GPUS_LABEL,
} from "../../contract/executor-labels.ts";
import type { ExecutorInfo, Resource, TaskInfo } from "../../contract/types.ts";
import { type ContainerRecord, isTerminal, kindOf, type TaskRecord } from "../checkpoints/records.ts";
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
  if (task.executor !== undefined && !hasImage && !runsContainers(task.executor))
    return "gpus (an executor without image runs as a plain process)";
  return Number.isInteger(own) && Number.isInteger(executors) ? null : FRACTIONAL_GPUS;
}

/** Such an executor, like a Kubernetes node, passes each task's GPUs on to that task's containers. */
function runsContainers(executor: ExecutorInfo | null): boolean {
  return parseExecutorLabels(executor).delegatesCgroup;
}

/**
 * Assigns GPUs to a container that is about to launch. A nested container also gets its parent's GPUs.
 * @returns the updated record
 */
export function assignGpus(core: Core, container: ContainerRecord): ContainerRecord {
  const shared = parentGpus(core, container);
  const own = requestedGpus(core, container);
  const possible = canAddGpus(core, container) ? { possible: core.settings.gpus ?? [] } : {};
  const inventory = inventoryFor(core, container);
  if (own + shared.length === 0 && (possible.possible ?? inventory) === undefined) return container;
  const devices = [...shared, ...freeGpus(core, container).slice(0, own)];
  const spec = {
    ...container.spec,
    environment: { ...container.spec.environment, ...inventory, ...visibleDevices(container.spec, devices) },
    ...((devices.length + own > 0 || possible.possible !== undefined) && {
      gpus: { wished: own + shared.length, devices, ...possible },
    }),
  };
  const updated = { ...container, spec };
  core.containers.set(container.containerId, updated);
  saveContainer(core, updated);
  return updated;
}

function inventoryFor({ settings }: Core, { executor }: ContainerRecord): Record<string, string> | undefined {
  const { gpus: devices = [], gpuSpecDirs: specDirs = [] } = settings;
  if (devices.length === 0 || !runsContainers(executor)) return undefined;
  return { [GPUS_VARIABLE]: JSON.stringify({ devices, specDirs } satisfies AgentGpus) };
}

/** A plain process sees all of the host's devices, so CUDA and HIP are told which ones to use. CDI numbers them by bus. */
function visibleDevices({ image }: ContainerSpec, devices: readonly string[]): Record<string, string> {
  if (image !== undefined || devices.length === 0) return {};
  const ids = devices.map((name) => name.slice(name.indexOf("=") + 1));
  return { CUDA_DEVICE_ORDER: "PCI_BUS_ID", CUDA_VISIBLE_DEVICES: ids.join() };
}

/**
 * Assigns GPUs to a task that is about to be delivered, if its executor runs its own containers. The caller saves the task.
 * @returns the task as the executor receives it
 */
export function assignTaskGpus(core: Core, container: ContainerRecord, task: TaskRecord): TaskInfo {
  const { info } = task;
  const count = countGpus(info.resources);
  if (count === 0 || !runsContainers(container.executor)) return info;
  const own = currentGpus(container);
  task.gpus ??= freeGpus(core, container)
    .filter((name) => !own.includes(name))
    .slice(0, count);
  const others = (info.labels?.labels ?? []).filter(({ key }) => key !== TASK_GPUS_LABEL);
  return { ...info, labels: { labels: [...others, { key: TASK_GPUS_LABEL, value: task.gpus.join() }] } };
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
  if (runsContainers(executor)) return countGpus(executor?.resources);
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

function freeGpus(core: Core, { containerId, spec }: ContainerRecord): readonly string[] {
  const others = [...core.containers.values()].filter(
    (other) => other.phase !== "ended" && other.containerId !== containerId,
  );
  const tasks = [...core.tasks.values()].filter(({ state }) => !isTerminal(state));
  const held = new Set([...others.flatMap(currentGpus), ...tasks.flatMap(({ gpus = [] }) => gpus)]);
  return allGpus(core, spec).filter((name) => !held.has(name));
}

/** Without CDI specs, the GPUs that the agent offers have only numbers, which suffice for plain processes. */
function allGpus({ settings: { gpus = [], info } }: Core, { image }: ContainerSpec): readonly string[] {
  if (gpus.length > 0 || image !== undefined) return gpus;
  return Array.from({ length: countGpus(info.resources) }, (_, index) => String(index));
}
