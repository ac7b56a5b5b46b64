// Takes a task's resources from offered ones.
import type { Resource } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { preferPlainResources } from "../../shared/placement/reservations.ts";
import { ResourcePool } from "../../shared/placement/resource-pool.ts";
import type { Size } from "./pod-size.ts";

export interface Taken {
  readonly resources: readonly Resource[];
  readonly ports: readonly number[];
  readonly remaining: readonly Resource[];
}

/** Undefined if the size does not fit. @param position a number in [0, 1) that selects dynamic ports */
export function take(free: readonly Resource[], size: Size, position = 0): Taken | undefined {
  const pool = new ResourcePool(free, preferPlainResources);
  const resources: Resource[] = [];
  for (const [name, amount] of Object.entries(size.scalars)) {
    const taken = pool.take(name, amount);
    if (taken === null) return undefined;
    pushAll(resources, taken);
  }
  if (size.ports.length === 0) return { resources, ports: [], remaining: pool.resources };
  const ports = pool.takePorts(size.ports, () => position);
  if (ports === null) return undefined;
  return { resources: [...resources, ...ports.resources], ports: ports.hostPorts, remaining: pool.resources };
}

export function cpusOf(resources: readonly Resource[]): number {
  return resources.reduce((sum, { name, scalar }) => sum + (name === "cpus" ? (scalar?.value ?? 0) : 0), 0);
}
