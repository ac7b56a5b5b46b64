// The network of a gang, and the rules without which its tasks could never start or never reach each other.
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { BRIDGE, HOST, isNetworkParameter, NONE } from "../../../contract/container-options/network-spec.ts";
import { type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import type { RunSpec } from "./types.ts";

export interface GangViolation {
  readonly path: string;
  readonly error: string;
}

export function isOnHostNetwork({ networks }: RunSpec): boolean {
  return networks.every(({ mode, name }) => mode === "host" || name === HOST);
}

/** @param run with its namespace's default network */
export function checkGang(id: string, run: RunSpec, namespaces: Namespaces): GangViolation | undefined {
  return run.gang === true ? (checkNetworks(run, namespaces) ?? checkLimits(id, run, namespaces)) : undefined;
}

function checkNetworks(run: RunSpec, { localNetworks = [] }: Namespaces): GangViolation | undefined {
  if (run.docker?.parameters?.some(({ key }) => isNetworkParameter(key)) === true)
    return { path: "/run/docker/parameters", error: "a gang selects its network with networks" };
  if (run.instances === 1 || isOnHostNetwork(run)) return undefined;
  const local = run.networks
    .map(({ name = BRIDGE }) => name)
    .find((name) => name === BRIDGE || name === NONE || localNetworks.includes(name));
  if (local === undefined) return undefined;
  const error = `the tasks of a gang cannot find each other on the network ${local}; use cluster, a named network or host`;
  return { path: "/run/networks", error };
}

function checkLimits(id: string, run: RunSpec, namespaces: Namespaces): GangViolation | undefined {
  const namespace = namespaceOf(pathOfJob(id), namespaces) ?? "";
  const { tasks, hostPorts, addresses } = namespaces.policies.get(namespace)?.max ?? {};
  const limits = { tasks, ...(isOnHostNetwork(run) ? { "host-ports": hostPorts } : { addresses }) };
  const [name, maximum] = Object.entries(limits).find(([, max = Infinity]) => run.instances > max) ?? [];
  if (name === undefined) return undefined;
  const error =
    `a gang of ${run.instances} tasks exceeds the limit ${name} (${maximum}) of namespace '${namespace}'. ` +
    `Use fewer tasks, or ask a cluster operator to run: tepui namespace update ${namespace} --max ${name}=N`;
  return { path: "/run/instances", error };
}
