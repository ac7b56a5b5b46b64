// An agent keeps some CPUs and memory for each of its free GPUs, which would be useless without them. The masters state
// this reserve in an attribute of every offer from an agent with GPUs, and frameworks keep tasks without GPUs out of it.
import { type Resources, scalarOf, without } from "./resources/resources.ts";
import { regularScalarOf } from "./resources/revocable.ts";

export const GPU_RESERVE_ATTRIBUTE = "tepui.gpu-reserve";

/** In thousandths. */
interface CpusAndMemory {
  readonly cpus: number;
  readonly mem: number;
}

/** What a task without GPUs must leave of an offer. */
export interface GpuReserve {
  /** For each GPU that is left in the offer. */
  readonly perGpu: CpusAndMemory;
  /** For the agent's other free GPUs, less its free resources outside the offer. May be negative. */
  readonly rest: CpusAndMemory;
}

/** A large machine with few GPUs keeps no more than this for one, in thousandths. */
const PER_GPU_MAX: CpusAndMemory = { cpus: 4_000, mem: 32_768_000 };

/** Half of the GPU's part of the agent, so that tasks without GPUs can run in a cluster whose agents all have some. */
export function reservePerGpu(total: Resources): CpusAndMemory {
  const halves = 2 * Math.max(1, gpusIn(total));
  const part = (name: keyof CpusAndMemory) =>
    Math.min(PER_GPU_MAX[name], Math.floor(regularScalarOf(total, name) / halves));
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

/** The reserve within all unused resources of an agent. Undefined if it has no GPUs. */
export function fullReserveOf(total: Resources): GpuReserve | undefined {
  return scalarOf(total, "gpus") === 0
    ? undefined
    : { perGpu: reservePerGpu(total), rest: { cpus: 0, mem: 0 } };
}

/** An offer, or a framework's record of one. */
export interface Offered {
  readonly attributes?:
    | readonly { readonly name: string; readonly text?: string | { readonly value: string } }[]
    | undefined;
}

export function formatGpuReserve({ perGpu, rest }: GpuReserve): string {
  return [perGpu.cpus, perGpu.mem, rest.cpus, rest.mem].join();
}

/** Undefined if the agent has no GPUs. */
export function gpuReserveOf({ attributes }: Offered): GpuReserve | undefined {
  const text = attributes?.findLast(({ name }) => name === GPU_RESERVE_ATTRIBUTE)?.text;
  if (text === undefined) return undefined;
  const numbers = (typeof text === "string" ? text : text.value).split(",").map(Number);
  const [cpus = 0, mem = 0, restCpus = 0, restMem = 0] = numbers;
  return { perGpu: { cpus, mem }, rest: { cpus: restCpus, mem: restMem } };
}

/** @param left what the offer has after a task without GPUs, in thousandths */
export function strandsGpus(
  { perGpu, rest }: GpuReserve,
  left: CpusAndMemory & { readonly gpus: number },
): boolean {
  const gpus = Math.floor(left.gpus / 1_000);
  return left.cpus < gpus * perGpu.cpus + rest.cpus || left.mem < gpus * perGpu.mem + rest.mem;
}

export function hasGpus(offer: Offered): boolean {
  return gpuReserveOf(offer) !== undefined;
}

/** The reserve of an offer can shrink while its resources stay the same, which does not end a filter. */
const RESERVE_FILTER_SECONDS_MAX = 10;

export function filterSecondsFor(offer: Offered, usualSeconds: number): number {
  const isReserved = (gpuReserveOf(offer)?.perGpu.cpus ?? 0) > 0;
  return isReserved ? Math.min(usualSeconds, RESERVE_FILTER_SECONDS_MAX) : usualSeconds;
}

/** Follows "which is" after the name of an agent. */
export const KEEPING_FOR_GPUS = "keeping its remaining CPUs and memory for its free GPUs";
