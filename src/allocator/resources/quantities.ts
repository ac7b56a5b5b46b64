// Scalar quantities by resource name, ignoring metadata, like Mesos' `ResourceQuantities`. Values are in thousandths;
// zeros are omitted.
import { assert } from "../../kernel/assert.ts";
import type { Resources } from "../../placement/resources/resources.ts";

export type Quantities = Map<string, number>;

export function addQuantities(quantities: Quantities, resources: Resources): void {
  for (const { name, value } of resources) {
    if (value.kind !== "scalar") continue;
    const sum = (quantities.get(name) ?? 0) + value.millis;
    assert(Number.isSafeInteger(sum), "sum of scalars is too large", { name, sum });
    quantities.set(name, sum);
  }
}

/** The resources must have been added before. */
export function subtractQuantities(quantities: Quantities, resources: Resources): void {
  for (const { name, value } of resources) {
    if (value.kind !== "scalar") continue;
    const rest = (quantities.get(name) ?? 0) - value.millis;
    assert(rest >= 0, "scalar quantity would become negative", { name, rest });
    if (rest === 0) quantities.delete(name);
    else quantities.set(name, rest);
  }
}
