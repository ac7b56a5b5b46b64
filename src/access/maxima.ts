// Validates the limits of a namespace, and says how to change one.
import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { DEFAULT_MAXIMA, type NamespaceMaxima } from "./workload-policy.ts";

export type MaximumName = keyof NamespaceMaxima;

export const MAXIMUM_NAMES = Object.keys(DEFAULT_MAXIMA) as readonly MaximumName[];

/** Below these, nothing could be deployed or started. */
const MINIMUMS: Required<NamespaceMaxima> = { store: 1, memory: 6, pids: 8 };
const VALUE_MAX = 4_000_000;

export function parseMaxima(json: unknown): Result<NamespaceMaxima, string> {
  if (!isObject(json)) return err('"max" must be an object');
  for (const [given, value] of Object.entries(json)) {
    const name = MAXIMUM_NAMES.find((each) => each === given);
    if (name === undefined) return err(`Unknown limit "${given}"; expecting ${MAXIMUM_NAMES.join(", ")}`);
    if (typeof value !== "number" || !Number.isInteger(value) || value < MINIMUMS[name] || value > VALUE_MAX)
      return err(`The limit ${name} must be a whole number from ${MINIMUMS[name]} to ${VALUE_MAX}`);
  }
  return ok(json);
}

export function formatMaximum(name: MaximumName, value: number | undefined): string {
  return value === undefined ? "none" : `${value}${name === "pids" ? "" : " MB"}`;
}

export function raiseHint(namespace: string, name: MaximumName): string {
  return `a cluster operator to run: tepui namespace update ${namespace} --max ${name}=${name === "pids" ? "N" : "MB"}`;
}

export function storeLimitMessage(namespace: string): string {
  return (
    `Namespace '${namespace}' has reached its limit in the store (limit store). ` +
    `Delete unused services, jobs, containers, configs or secrets, or ask ${raiseHint(namespace, "store")}`
  );
}
