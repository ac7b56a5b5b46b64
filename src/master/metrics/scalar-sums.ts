// Sums of the four standard scalar resources, with revocable resources counted separately.

import type { Resources } from "../../allocator/index.ts";
import { traitsOf } from "../../placement/resources/metadata.ts";

export const SCALARS = ["cpus", "gpus", "mem", "disk"] as const;
export type Scalar = (typeof SCALARS)[number];

/** Thousandths. */
export type Scalars = Record<Scalar, number>;

export class ScalarSums {
  readonly nonRevocable: Scalars = zeroScalars();
  readonly revocable: Scalars = zeroScalars();

  clear(): void {
    Object.assign(this.nonRevocable, zeroScalars());
    Object.assign(this.revocable, zeroScalars());
  }

  add(resources: Resources, delta: 1 | -1): void {
    for (const { name, meta, value } of resources) {
      if (value.kind !== "scalar" || !isKnown(name)) continue;
      const sums = traitsOf(meta).revocable ? this.revocable : this.nonRevocable;
      sums[name] += delta * value.millis;
    }
  }
}

function isKnown(name: string): name is Scalar {
  return (SCALARS as readonly string[]).includes(name);
}

function zeroScalars(): Scalars {
  return { cpus: 0, gpus: 0, mem: 0, disk: 0 };
}
