// Takes CPUs, memory, disk and GPUs from a resource pool.
import type { Resource } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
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

type Shortage = (typeof REASONS)[number][1];

/** Returns the resources for each request in order, or the reject reason if a resource is insufficient. */
export function takeScalars(
  pool: ResourcePool,
  requests: readonly ResourceRequest[],
): readonly (readonly Resource[])[] | Shortage {
  const taken: Resource[][] = requests.map(() => []);
  for (const [name, reason] of REASONS) {
    for (const [at, request] of requests.entries()) {
      const parts = pool.take(name, request[name] ?? 0);
      if (parts === null) return reason;
      pushAll(taken[at] ?? [], parts);
    }
  }
  return taken;
}
