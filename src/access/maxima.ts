// Validates the limits of a namespace, and says how to change one.
import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { DEFAULT_MAXIMA, type NamespaceMaxima, type WorkloadPolicy } from "./workload-policy.ts";

export type MaximumName = keyof NamespaceMaxima;

export const MAXIMUM_NAMES = [...Object.keys(DEFAULT_MAXIMA), "revocable"] as readonly MaximumName[];

/** What counts toward each limit, in the limit's unit. */
export type NamespaceUsage = Readonly<Partial<Record<MaximumName, number>>>;

interface Maximum {
  /** Below it, nothing could be deployed or started. */
  readonly minimum: number;
  readonly isMegabytes?: true;
  readonly isPercent?: true;
  /** Absent if the limit applies to the whole namespace. */
  readonly per?: "container" | "agent" | "server" | "second" | "member";
}

export const MAXIMA: Readonly<Record<MaximumName, Maximum>> = {
  share: { minimum: 1, isPercent: true },
  store: { minimum: 1, isMegabytes: true },
  memory: { minimum: 6, isMegabytes: true, per: "container" },
  pids: { minimum: 8, per: "container" },
  burst: { minimum: 0, isMegabytes: true, per: "agent" },
  processes: { minimum: 8, per: "agent" },
  disk: { minimum: 1, isMegabytes: true, per: "agent" },
  images: { minimum: 1, isMegabytes: true },
  backups: { minimum: 0, isMegabytes: true },
  logs: { minimum: 1, isMegabytes: true, per: "agent" },
  tasks: { minimum: 0 },
  addresses: { minimum: 0 },
  hostPorts: { minimum: 0 },
  publishedPorts: { minimum: 0 },
  frameworks: { minimum: 0 },
  kubernetes: { minimum: 0 },
  stores: { minimum: 0, per: "member" },
  tokens: { minimum: 0 },
  requests: { minimum: 1, per: "second" },
  streams: { minimum: 1, per: "server" },
  revocable: { minimum: 0, isPercent: true },
};
const VALUE_MAX = 4_000_000;

/** The default is not stored, so that it also bounds the namespaces that earlier releases have created. */
export function revocablePercentOf(max: NamespaceMaxima | undefined): number {
  return max?.revocable ?? 50;
}

/** Returns the limit that applies, or undefined if there is none. */
export function maximumOf(max: NamespaceMaxima | undefined, name: MaximumName): number | undefined {
  return name === "revocable" ? revocablePercentOf(max) : max?.[name];
}

export function parseMaxima(json: unknown): Result<NamespaceMaxima, string> {
  if (!isObject(json)) return err('"max" must be an object');
  for (const [given, value] of Object.entries(json)) {
    const name = MAXIMUM_NAMES.find((each) => each === given);
    if (name === undefined) return err(`Unknown limit "${given}"; expecting ${MAXIMUM_NAMES.join(", ")}`);
    const { minimum, isPercent } = MAXIMA[name];
    const maximum = isPercent ? 100 : VALUE_MAX;
    if (typeof value !== "number" || !Number.isInteger(value) || value < minimum || value > maximum)
      return err(`The limit ${limitName(name)} must be a whole number from ${minimum} to ${maximum}`);
  }
  return ok(json);
}

/** The name in flags and messages, such as `host-ports`. */
export function limitName(name: MaximumName): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

export function formatMaximum(name: MaximumName, value: number | undefined): string {
  const { isMegabytes, isPercent } = MAXIMA[name];
  return value === undefined ? "none" : `${value}${isMegabytes ? " MB" : ""}${isPercent ? "%" : ""}`;
}

export function raiseHint(namespace: string, name: MaximumName): string {
  return `a cluster operator to run: tepui namespace update ${namespace} --max ${limitName(name)}=${MAXIMA[name].isMegabytes ? "MB" : "N"}`;
}

/** @param remedy what a member can do, as in "Delete unused tokens" */
export function limitMessage(namespace: string, name: MaximumName, maximum: number, remedy: string): string {
  const { per } = MAXIMA[name];
  const amount = `${formatMaximum(name, maximum)}${per === undefined ? "" : ` per ${per}`}`;
  return `Namespace '${namespace}' has reached its limit ${limitName(name)} (${amount}). ${remedy}, or ask ${raiseHint(namespace, name)}`;
}

export function storeLimitMessage(namespace: string): string {
  return (
    `Namespace '${namespace}' has reached its limit in the store (limit store). ` +
    `Delete unused services, jobs, submissions, containers, configs or secrets, or ask ${raiseHint(namespace, "store")}`
  );
}

export interface Limit {
  readonly namespace: string;
  readonly maximum: number;
}

/** The limit of a member of several namespaces. Null if one of them has no such limit. */
export function highestLimit(
  namespaces: readonly string[],
  name: MaximumName,
  policyOf: (namespace: string) => WorkloadPolicy | undefined,
): Limit | null {
  let highest: Limit | null = null;
  for (const namespace of namespaces) {
    const maximum = policyOf(namespace)?.max?.[name];
    if (maximum === undefined) return null;
    if (highest === null || maximum > highest.maximum) highest = { namespace, maximum };
  }
  return highest;
}

/** Returns the refusal, or null. */
export function checkPriority(
  { name, policy: { maxPriority } }: { readonly name: string; readonly policy: WorkloadPolicy },
  priority = 0,
): string | null {
  if (maxPriority == null || priority <= maxPriority) return null;
  return (
    `Namespace '${name}' allows a priority of at most ${maxPriority}. Set a lower one, or ask a cluster ` +
    `operator to run: tepui namespace update ${name} --max-priority ${priority}`
  );
}
