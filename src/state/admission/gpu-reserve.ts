// How many CPUs and how much memory an agent keeps for each free GPU; see src/placement/gpu-reserve.ts.
import { type Resources, scalarOf, without } from "../../allocator/index.ts";
import type { CpusAndMemory } from "../../placement/gpu-reserve.ts";

/** A large machine with few GPUs keeps no more than this for one, in thousandths. */
const PER_GPU_MAX: CpusAndMemory = { cpus: 4_000, mem: 32_768_000 };

/** Half of the GPU's part of the agent, so that tasks without GPUs can run in a cluster whose agents all have some. */
export function reservePerGpu(total: Resources): CpusAndMemory {
  const halves = 2 * Math.max(1, gpusIn(total));
  const part = (name: keyof CpusAndMemory) =>
    Math.min(PER_GPU_MAX[name], Math.floor(scalarOf(total, name) / halves));
  return { cpus: part("cpus"), mem: part("mem") };
}

export function gpusIn(resources: Resources): number {
  return Math.floor(scalarOf(resources, "gpus") / 1_000);
}

/** Returns the part of an agent's unused resources that tasks without GPUs may have. */
export function withoutGpuReserve(total: Resources, unused: Resources): Resources {
  const gpus = gpusIn(unused);
  if (gpus === 0) return unused;
  const reserve = Object.entries(reservePerGpu(total))
    .filter(([, millis]) => millis > 0)
    .map(([name, millis]) => ({ name, meta: "", value: { kind: "scalar", millis: gpus * millis } }) as const);
  return without(unused, reserve);
}
