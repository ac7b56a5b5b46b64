// The accounting ledger: the CPUs, memory and GPUs that each workload has held over time. `evolve` maintains it, so it
// needs no events of its own, is equal on all masters, and is part of every snapshot. Durations come from the cluster
// clock, and the wall clock only decides the period to which they belong.
// Property names are part of the snapshot format and cannot be renamed.

import type { Resources } from "../../allocator/index.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";

/** The name of a row that sums the workloads, users or roles beyond a limit. */
export const OTHER = "(other)";

/** Thousandths of a CPU, a megabyte and a GPU; for usage, multiplied by milliseconds. */
export interface Amounts {
  cpus: number;
  mem: number;
  gpus: number;
  /** Not a part of `cpus` and `mem`. Absent while both are 0, so that snapshots before format 14 stay the same. */
  revocable?: { readonly cpus: number; readonly mem: number };
}

export interface Consumer {
  /** The workload's kind, `framework` for tasks that declare no workload, or "" in a sum of several. */
  readonly kind: string;
  readonly name: string;
  /** "" if unknown. */
  readonly user: string;
}

export interface Row extends Consumer, Readonly<Amounts> {}

/** The rows of one top-level role. */
export interface NamespaceRows {
  readonly namespace: string;
  /** They are from before the creation of the present namespace, which reuses the name. */
  readonly isFormer?: true;
  readonly rows: readonly Row[];
}

/** In wall-clock time. The end is excluded. */
export interface Interval {
  readonly from: number;
  readonly to: number;
}

/** An hour, a day or a month in UTC. Immutable. */
export interface Period extends Interval {
  readonly namespaces: readonly NamespaceRows[];
}

/** The tasks and executors of one consumer that hold resources now. */
export interface Account {
  readonly consumer: Consumer;
  holders: number;
  readonly held: Amounts;
  /** The usage in the current hour, up to the cluster time `since`. */
  readonly used: Amounts;
  since: number;
}

/** The texts of a task's labels; "" for a missing one. */
export interface Labels {
  readonly workload: string;
  readonly user: string;
}

/** An executor counts toward the workload of its first task. Immutable. */
export interface ExecutorOwner {
  /** Null until it has a task. */
  readonly labels: Labels | null;
  readonly startedAt: number;
}

/** Resources that were held during an interval that the cluster clock has missed. Immutable. */
export interface Charge extends Interval {
  readonly namespace: string;
  readonly held: Row;
}

export interface Outage extends Interval {
  /** In cluster time. */
  readonly correctableUntil: number;
}

export interface Ledger {
  /** The wall-clock time from which the ledger is complete. */
  startedAt: number;
  /** The start of the current hour, which contains the state's wall-clock time. */
  hour: number;
  /** Oldest first, without overlaps. Replaced instead of changed. */
  periods: readonly Period[];
  /** By top-level role and `accountKey`. */
  readonly accounts: Map<string, Map<string, Account>>;
  /** By top-level role: the usage of the accounts that were closed in the current hour. */
  ended: Map<string, Row[]>;
  /** By framework, agent and executor id. */
  readonly executors: Map<string, ExecutorOwner>;
  /** Those whose charges can still be corrected. Replaced instead of changed. */
  outages: readonly Outage[];
  /** The charges that are not in `periods` yet. */
  charges: Map<string, Charge>;
}

export function createLedger(startedAt: number, hour: number): Ledger {
  return {
    startedAt,
    hour,
    periods: [],
    accounts: new Map(),
    ended: new Map(),
    executors: new Map(),
    outages: [],
    charges: new Map(),
  };
}

export function noAmounts(): Amounts {
  return { cpus: 0, mem: 0, gpus: 0 };
}

export function addAmounts(
  sum: Amounts,
  { cpus, mem, gpus, revocable }: Readonly<Amounts>,
  factor = 1,
): Amounts {
  sum.cpus += cpus * factor;
  sum.mem += mem * factor;
  sum.gpus += gpus * factor;
  if (revocable !== undefined) addRevocable(sum, revocable.cpus * factor, revocable.mem * factor);
  return sum;
}

export function addScalars(sum: Amounts, resources: Resources, sign: 1 | -1 = 1): Amounts {
  for (const resource of resources) {
    const { name, value } = resource;
    if (value.kind !== "scalar") continue;
    if (isRevocable(resource))
      addRevocable(sum, name === "cpus" ? sign * value.millis : 0, name === "mem" ? sign * value.millis : 0);
    else if (name === "cpus") sum.cpus += sign * value.millis;
    else if (name === "mem") sum.mem += sign * value.millis;
    else if (name === "gpus") sum.gpus += sign * value.millis;
  }
  return sum;
}

function addRevocable(sum: Amounts, cpus: number, mem: number): void {
  sum.revocable = { cpus: (sum.revocable?.cpus ?? 0) + cpus, mem: (sum.revocable?.mem ?? 0) + mem };
  if (sum.revocable.cpus === 0 && sum.revocable.mem === 0) delete sum.revocable;
}

export function isPositive({ cpus, mem, gpus, revocable }: Readonly<Amounts>): boolean {
  return cpus > 0 || mem > 0 || gpus > 0 || revocable !== undefined;
}

export function toRow(
  { kind, name, user }: Consumer,
  { cpus, mem, gpus, revocable }: Readonly<Amounts>,
): Row {
  const row = { kind, name, user, cpus, mem, gpus };
  return revocable === undefined ? row : { ...row, revocable };
}
