// Parses and formats resource amounts such as `cpus:2;mem:1024`.
import { InvalidArgumentError } from "commander";
import { parseResources } from "../../allocator/resources/text.ts";
import { findResourceMistake } from "../../contract/schema/resource-names.ts";
import { argumentOf } from "./common-settings.ts";

/** Keyed by resource name. `mem` and `disk` are in MB. */
export type Amounts = Readonly<Record<string, number>>;

/** @throws InvalidArgumentError */
export function parseAmounts(text: string): Amounts {
  const amounts = argumentOf(parseResources(text)).map(({ name, meta, value }) => {
    if (value.kind !== "scalar") throw new InvalidArgumentError(`${name} must be a number.`);
    const typo = findResourceMistake({ name, type: "SCALAR" });
    if (typo !== null) throw new InvalidArgumentError(`${typo}.`.replace("?.", "?"));
    if (meta !== "") throw new InvalidArgumentError(`${name} must not be reserved.`);
    return [name, value.millis / 1_000] as const;
  });
  if (amounts.length === 0) throw new InvalidArgumentError('It must be of the form "cpus:2;mem:1024".');
  return Object.fromEntries(amounts);
}

/** Validates a task's resource requirements and returns the text unchanged. @throws InvalidArgumentError */
export function parseRequirements(text: string): string {
  for (const { name, value } of argumentOf(parseResources(text))) {
    const typo = value.kind === "scalar" ? findResourceMistake({ name, type: "SCALAR" }) : null;
    if (typo !== null) throw new InvalidArgumentError(typo);
  }
  return text;
}

/** Returns `cpus:2; mem:1024`, or a dash if there are no amounts. */
export function formatAmounts(amounts: Amounts): string {
  const parts = Object.entries(amounts).map(([name, amount]) => `${name}:${amount}`);
  return parts.length === 0 ? "-" : parts.join("; ");
}
