// Finds the distinct GPUs in CDI specs. A GPU can have several names, and several specs can describe it.
import type { CdiDevice, CdiRegistry, ContainerEdits } from "../../contract/devices/cdi-specs.ts";
import { isGpuDevice } from "../../kernel/agents/gpu-type.ts";
import { type Gpu, overlaps, shortName } from "./model.ts";

export interface DescribedGpu extends Gpu {
  readonly device: CdiDevice;
}

const UUID = /^(GPU|MIG)-/;
const SLICE_NAME = /^(MIG-|(mig)?\d+:\d+$)/;
const NVIDIA_NODE = /^\/dev\/nvidia(\d+|-caps\/.+)$/;

/** A device that overlaps one of a later spec is an outdated description of it. */
export function describeGpus({ specs, devices }: CdiRegistry): readonly DescribedGpu[] {
  const candidates = specs.toReversed().flatMap((spec) => {
    const all = spec.filter(({ name }) => isGpuDevice(name));
    // WSL2's spec has only `all`.
    const single = all.length === 1 ? all : all.filter((device) => !isAll(device));
    const byEdits = Map.groupBy(single, ({ own }) => JSON.stringify(own));
    return [...byEdits.values()]
      .flatMap((aliases) => toGpu(aliases, (device) => devices.get(device.name) === device))
      .sort((a, b) => Number(b.isSlice) - Number(a.isSlice));
  });
  const gpus: DescribedGpu[] = [];
  for (const gpu of candidates.sort((a, b) => Number(isAll(a)) - Number(isAll(b))))
    if (!gpus.some((other) => overlaps(gpu, other))) gpus.push(gpu);
  const outdated = candidates.filter((gpu) => !gpus.includes(gpu));
  return gpus.map((gpu) => ({
    ...gpu,
    formerNames: outdated
      .filter((other) => overlaps(gpu, other))
      .flatMap(({ name, aliases = [] }) => [name, ...aliases]),
  }));
}

function isAll({ name }: { readonly name: string }): boolean {
  return shortName(name) === "all";
}

/** Empty if later specs have taken all of its names. */
function toGpu(
  aliases: readonly CdiDevice[],
  isCurrent: (device: CdiDevice) => boolean,
): readonly DescribedGpu[] {
  const [device, ...others] = aliases.filter(isCurrent);
  if (device === undefined) return [];
  const names = aliases.map(({ name }) => shortName(name));
  const uuid = names.find((name) => UUID.test(name));
  const identity = {
    name: device.name,
    nodes: identifyingNodes(device.own),
    ...(uuid !== undefined && { uuid }),
  };
  const isSlice = names.some((name) => SLICE_NAME.test(name));
  return [{ ...identity, aliases: others.map(({ name }) => name), isSlice, device }];
}

/** An NVIDIA card also has DRM nodes, whose numbers change independently. Stand-ins may all be /dev/null. */
function identifyingNodes({ deviceNodes = [] }: ContainerEdits): readonly string[] {
  const nvidia = deviceNodes.map(({ path }) => path).filter((path) => NVIDIA_NODE.test(path));
  if (nvidia.length > 0) return nvidia;
  return deviceNodes.map(({ path, hostPath = path }) => (hostPath === "/dev/null" ? path : hostPath));
}
