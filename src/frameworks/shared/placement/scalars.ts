// Takes CPUs, memory, disk and GPUs from a resource pool.
import type { Resource } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { gpuReserveOf, type Offered, strandsGpus } from "../../../placement/gpu-reserve.ts";
import type { ResourcePool } from "./resource-pool.ts";

export interface ResourceRequest {
  readonly cpus?: number;
  readonly mem?: number;
  readonly disk?: number;
  readonly gpus?: number;
}

const REASONS = [
  ["cpus", "InsufficientCpus"],
  ["mem", "InsufficientMemory"],
  ["disk", "InsufficientDisk"],
  ["gpus", "InsufficientGpus"],
] as const satisfies readonly (readonly [keyof ResourceRequest, string])[];

type Shortage = (typeof REASONS)[number][1] | "DeclinedScarceResources";

/**
 * Returns the resources for each request in order, or the reject reason if a resource is insufficient.
 * @param offer if given, requests without GPUs must leave its reserve for free GPUs
 */
export function takeScalars(
  pool: ResourcePool,
  requests: readonly ResourceRequest[],
  offer?: Offered,
): readonly (readonly Resource[])[] | Shortage {
  const taken: Resource[][] = requests.map(() => []);
  for (const [name, reason] of REASONS) {
    for (const [at, request] of requests.entries()) {
      const parts = pool.take(name, request[name] ?? 0);
      if (parts === null) return reason;
      pushAll(taken[at] ?? [], parts);
    }
  }
  const hasNoGpus = requests.every(({ gpus = 0 }) => gpus === 0);
  const reserve = offer && hasNoGpus ? gpuReserveOf(offer) : undefined;
  return reserve && strandsGpus(reserve, amountsIn(pool.resources)) ? "DeclinedScarceResources" : taken;
}

/** In thousandths. */
export function amountsIn(resources: readonly Resource[]): Record<"cpus" | "mem" | "gpus", number> {
  const amounts = { cpus: 0, mem: 0, gpus: 0 };
  for (const { name, scalar } of resources)
    if (name === "cpus" || name === "mem" || name === "gpus")
      amounts[name] += Math.round((scalar?.value ?? 0) * 1_000);
  return amounts;
}
