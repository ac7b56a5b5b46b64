// Parses and formats resource amounts such as `cpus:2;mem:1024`.
import { InvalidArgumentError } from "commander";
import { parse } from "../allocator/index.ts";
import { slipIn } from "../host/resource-names.ts";

/** Keyed by resource name. `mem` and `disk` are in MB. */
export type Amounts = Readonly<Record<string, number>>;

/** @throws InvalidArgumentError */
export function parseAmounts(text: string): Amounts {
  const resources = parse(text);
  if (!resources.ok) throw new InvalidArgumentError(`${resources.error}.`);
  const amounts = resources.value.map(({ name, meta, value }) => {
    if (value.kind !== "scalar") throw new InvalidArgumentError(`${name} must be a number.`);
    const slip = slipIn({ name, type: "SCALAR" });
    if (slip !== null) throw new InvalidArgumentError(`${slip}.`.replace("?.", "?"));
    if (meta !== "") throw new InvalidArgumentError(`${name} must not be reserved.`);
    return [name, value.millis / 1_000] as const;
  });
  if (amounts.length === 0) throw new InvalidArgumentError('It must be of the form "cpus:2;mem:1024".');
  return Object.fromEntries(amounts);
}

/** Validates a task's resource requirements and returns the text unchanged. @throws InvalidArgumentError */
export function parseNeeds(text: string): string {
  const resources = parse(text);
  if (!resources.ok) throw new InvalidArgumentError(`${resources.error}.`);
  for (const { name, value } of resources.value) {
    const slip = value.kind === "scalar" ? slipIn({ name, type: "SCALAR" }) : null;
    if (slip !== null) throw new InvalidArgumentError(slip);
  }
  return text;
}

/** Returns `cpus:2; mem:1024`, or a dash if there are no amounts. */
export function amountsText(amounts: Amounts): string {
  const parts = Object.entries(amounts).map(([name, amount]) => `${name}:${amount}`);
  return parts.length === 0 ? "-" : parts.join("; ");
}
