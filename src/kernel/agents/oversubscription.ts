// What an agent with oversubscription reports to the leader, and what the cluster records of it.

/** Either `open`, or the resource whose usage keeps the gate closed. `unmeasured`: the agent cannot read its usage. */
export const GATES = ["open", "cpu", "memory", "unmeasured"] as const;
export type Gate = (typeof GATES)[number];

/** The revocable resources, as percentages of the regular ones. */
export interface RevocablePercent {
  readonly cpus: number;
  readonly mem: number;
}

/** A larger share of the memory would hardly ever be offered. */
export const REVOCABLE_PERCENT_MAX = 80;

/** Revocable resources are offered in addition to the agent's own, and only while the gate is open. */
export interface Oversubscription {
  /** In thousandths of a CPU. */
  readonly cpuMillis: number;
  readonly memoryMb: number;
  readonly gate: Gate;
  /** The part of `memoryMb` that an open gate does not offer, because regular tasks use it. Omitted if 0. */
  readonly withheldMb?: number;
}

export function isSameOversubscription(
  a: Oversubscription | undefined,
  b: Oversubscription | undefined,
): boolean {
  return (
    a?.gate === b?.gate &&
    a?.cpuMillis === b?.cpuMillis &&
    a?.memoryMb === b?.memoryMb &&
    a?.withheldMb === b?.withheldMb
  );
}

/** The state of an agent's revocable resources, in the CLI and the web UI. */
export const GATE_TEXTS: Readonly<Record<Gate, string>> = {
  open: "offered",
  cpu: "not offered: high CPU usage",
  memory: "not offered: high memory usage",
  unmeasured: "not offered: usage unknown",
};

/** What the gate currently lets the agent offer. */
export function openAmounts(oversubscription: Oversubscription | undefined): RevocableAmounts {
  if (oversubscription?.gate !== "open") return { cpuMillis: 0, memoryMb: 0 };
  const { cpuMillis, memoryMb, withheldMb = 0 } = oversubscription;
  return { cpuMillis, memoryMb: Math.max(0, memoryMb - withheldMb) };
}

export type RevocableAmounts = Pick<Oversubscription, "cpuMillis" | "memoryMb">;
