// Sums of the four standard scalar resources, with revocable resources counted separately.

import type { Resources } from "../../allocator/index.ts";
import { factsOf } from "../../allocator/meta.ts";

export const SCALARS = ["cpus", "gpus", "mem", "disk"] as const;
export type Scalar = (typeof SCALARS)[number];

/** Thousandths. */
export type Scalars = Record<Scalar, number>;

export class ScalarSums {
  readonly lasting: Scalars = none();
  readonly revocable: Scalars = none();

  clear(): void {
    Object.assign(this.lasting, none());
    Object.assign(this.revocable, none());
  }

  add(resources: Resources, by: 1 | -1): void {
    for (const { name, meta, value } of resources) {
      if (value.kind !== "scalar" || !isKnown(name)) continue;
      const sums = factsOf(meta).revocable ? this.revocable : this.lasting;
      sums[name] += by * value.millis;
    }
  }
}

function isKnown(name: string): name is Scalar {
  return (SCALARS as readonly string[]).includes(name);
}

function none(): Scalars {
  return { cpus: 0, gpus: 0, mem: 0, disk: 0 };
}
