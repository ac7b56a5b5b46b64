// Scalar quantities by resource name, ignoring metadata, like Mesos' `ResourceQuantities`. Values are in thousandths;
// zeros are omitted.
import { assert } from "../kernel/assert.ts";
import type { Resources } from "./resources.ts";

export type Amounts = Map<string, number>;

export function addAmounts(amounts: Amounts, resources: Resources): void {
  for (const { name, value } of resources) {
    if (value.kind !== "scalar") continue;
    const sum = (amounts.get(name) ?? 0) + value.millis;
    assert(Number.isSafeInteger(sum), "sum of scalars is too large", { name, sum });
    amounts.set(name, sum);
  }
}

/** The resources must have been added before. */
export function takeAmounts(amounts: Amounts, resources: Resources): void {
  for (const { name, value } of resources) {
    if (value.kind !== "scalar") continue;
    const rest = (amounts.get(name) ?? 0) - value.millis;
    assert(rest >= 0, "scalar quantity would become negative", { name, rest });
    if (rest === 0) amounts.delete(name);
    else amounts.set(name, rest);
  }
}
