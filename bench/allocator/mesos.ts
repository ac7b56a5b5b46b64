// Reference timings of Mesos' allocator: commit c1b42f79, gcc -O2, one role, DRF sorters, on two virtual cores of an
// AMD EPYC. Values are median wall times in milliseconds.
import type { Cell } from "./clusters.ts";

export interface MesosResults {
  readonly addAll?: number;
  readonly allFree?: number;
  readonly declined?: number;
  readonly full?: number;
  /** GiB with every agent declined by every framework. */
  readonly memoryGiB?: number;
}

const MEASURED: Readonly<Record<string, MesosResults>> = {
  "1000x50": { addAll: 12, allFree: 15, declined: 187, full: 0.8, memoryGiB: 0.2 },
  "1000x200": { addAll: 11, allFree: 16, declined: 868, full: 0.9, memoryGiB: 0.7 },
  "1000x1000": { addAll: 11, allFree: 28, declined: 5_538, full: 1.1, memoryGiB: 3.3 },
  "5000x200": { addAll: 66, allFree: 99, declined: 4_282, full: 7.8, memoryGiB: 3.4 },
  "10000x50": { addAll: 118, allFree: 192, declined: 2_249, full: 15, memoryGiB: 1.9 },
  "10000x200": { addAll: 114, allFree: 197, declined: 8_655, full: 15, memoryGiB: 6.7 },
  // Published for Mesos 1.8 on unspecified hardware, for the allocation cycle only.
  "10000x1000": { allFree: 1_100 },
  "20000x2000": { allFree: 3_800 },
};

/** Mesos was only measured with one role and regular resources. */
export function mesosResults({ agents, frameworks, roles, resources }: Cell): MesosResults | undefined {
  return roles === 1 && resources === "regular" ? MEASURED[`${agents}x${frameworks}`] : undefined;
}
