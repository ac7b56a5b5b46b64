// Maps the machines of a maintenance schedule to the agents that run on them.
import type { Millis } from "../kernel/ids.ts";
import type { Agent, AgentSpec, ClusterState, Machine, MachineId, Maintenance } from "./model.ts";

/** Returns a key that ignores the hostname's case and treats missing fields as empty. */
export function machineKey({ hostname = "", ip = "" }: MachineId): string {
  return `${hostname.toLowerCase()} ${ip}`;
}

/** The names by which an operator can refer to the machine, in lowercase. */
export function machineNames({ hostname, ip }: MachineId): readonly string[] {
  return [hostname, ip].flatMap((name) => (name ? name.toLowerCase() : []));
}

export function isMachineOf(host: string, id: MachineId): boolean {
  return machineNames(id).includes(host.toLowerCase());
}

const DOTTED = /^\d{1,3}(\.\d{1,3}){3}$/;

/** Derives the machine id from the agent's hostname and IP address. */
export function machineOf({ hostname, ip }: AgentSpec): MachineId {
  const address = ip ?? (DOTTED.test(hostname) ? hostname : undefined);
  return { hostname, ...(address === undefined ? {} : { ip: address }) };
}

/** Returns the maintenance entry for the agent's machine, or undefined if none is scheduled. */
export function findMaintenance(
  { maintenance }: { readonly maintenance: Pick<Maintenance, "machines"> },
  spec: AgentSpec,
): Machine | undefined {
  const { machines } = maintenance;
  return machines.size === 0 ? undefined : machines.get(machineKey(machineOf(spec)));
}

export function isDown(state: ClusterState, spec: AgentSpec): boolean {
  return findMaintenance(state, spec)?.mode === "down";
}

/** Returns the agents on the machines in registration order. `"registered"` excludes unreachable ones. */
export function agentsOn(
  state: ClusterState,
  machines: ReadonlySet<string>,
  scope: "all" | "registered",
): readonly Agent[] {
  return [...state.agents.values()].filter(
    ({ spec, connection }) =>
      (scope === "all" || connection.kind !== "unreachable") && machines.has(machineKey(machineOf(spec))),
  );
}

/** Formats the id as JSON: `{"hostname":"a","ip":"10.0.0.1"}`. */
export function machineJson({ hostname, ip }: MachineId): string {
  return JSON.stringify({
    ...(hostname === undefined ? {} : { hostname }),
    ...(ip === undefined ? {} : { ip }),
  });
}

/** Formats the id as in Mesos' messages: `a (10.0.0.1)`. */
export function machineText({ hostname, ip }: MachineId): string {
  if (hostname === undefined) return `(${ip ?? ""})`;
  return ip === undefined ? hostname : `${hostname} (${ip})`;
}

/** The largest valid Date, in milliseconds. */
export const LAST_DATE_MS = 8.64e15;

/** Converts a time of a maintenance window, which may lie beyond the last date. */
export function nanosToDateMs(nanos: bigint): Millis {
  return Math.min(Number(nanos / 1_000_000n), LAST_DATE_MS) as Millis;
}
