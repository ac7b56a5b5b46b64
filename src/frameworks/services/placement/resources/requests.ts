// The scalar resources that an instance requests for its executor and tasks.

import type { AppDefinition } from "../../definitions/types.ts";

const SCALARS = ["cpus", "mem", "disk", "gpus"] as const;

export type ResourceRequest = { readonly [Name in (typeof SCALARS)[number]]?: number };

/** Rounds each request to thousandths, as its launch does. */
export function totalOf(requests: readonly ResourceRequest[]): Required<ResourceRequest> {
  const total = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
  for (const name of SCALARS)
    total[name] =
      requests.reduce((sum, request) => sum + Math.round((request[name] ?? 0) * 1_000), 0) / 1_000;
  return total;
}

/** An empty string and `//cmd` both mean the default command executor. */
export function hasCustomExecutor({ executor }: AppDefinition): boolean {
  return executor !== "" && executor !== "//cmd";
}
