// The attributes with which an agent declares its pool, and the API of pools.

export const POOL_ATTRIBUTE = "tepui.pool";
/** Only the machines that the leader has ordered have it. */
export const POOL_MACHINE_ATTRIBUTE = "tepui.pool-machine";
/** The masters add these two to the agents of such a pool. Their text is the pool's name. */
export const RESERVED_ATTRIBUTE = "tepui.pool-reserved";
export const EPHEMERAL_ATTRIBUTE = "tepui.pool-ephemeral";

/** The constraint of work that belongs on certain agents, whatever their pool. Every agent satisfies it. */
export const ANY_POOL = { attribute: POOL_ATTRIBUTE, notEquals: "" } as const;

export const POOLS_PATH = "/tepui/v1/pools";

/** A name is a part of hostnames and of Kubernetes' labels. With a digit first, an attribute could be read as a number. */
export function poolNameProblem(name: string): string | null {
  return /^[a-z]([a-z\d-]{0,30}[a-z\d])?$/.test(name)
    ? null
    : "A pool's name has 1 to 32 lowercase letters, digits and hyphens, starts with a letter, and does not end with a hyphen";
}

/** Follows an agent's name and "is". */
export function ephemeralText(pool: string): string {
  return `in the ephemeral pool ${pool}, which takes no local volumes`;
}

/** Follows "pool run". */
export function runnerText(pool: string, hasRunner: boolean): string {
  return hasRunner
    ? "running"
    : `not running, so no machine is created or deleted; start tepui pool run ${pool}`;
}

/** An update changes only the given fields. */
export interface PoolRequest {
  readonly name?: string;
  readonly min?: number;
  readonly max?: number;
  /** Pools with a lower number grow first. */
  readonly order?: number;
  /** A machine that has not joined after this time is deleted. */
  readonly bootSeconds?: number;
  /** A closed machine is deleted this long after its last job. */
  readonly idleSeconds?: number;
  readonly ephemeral?: boolean;
  readonly reserved?: boolean;
  /** What each machine offers, such as `cpus:8;mem:32G`. With null, the leader does not size the pool. */
  readonly machine?: string | null;
  /** Those of each such machine. */
  readonly attributes?: Readonly<Record<string, string>>;
}

export interface PoolInfo extends Required<PoolRequest> {
  /** Includes the machines that are ordered, and leaves out the other agents that are unreachable. */
  readonly size: number;
  /** Null if the leader does not size the pool. */
  readonly wanted: number | null;
  /** Since the pool was created. */
  readonly machineHours: number;
  /** Whether `tepui pool run` takes the pool's orders. Null if the leader does not size the pool, or until an upgrade is finalized. */
  readonly hasRunner: boolean | null;
  readonly machines: readonly PoolMachineInfo[];
  /** What keeps the pool from growing or shrinking. */
  readonly problems: readonly string[];
}

export interface PoolMachineInfo {
  readonly name: string;
  readonly phase: string;
  /** The start of the phase, in milliseconds since the epoch. */
  readonly since: number;
  readonly agentId: string | null;
  /** Why the pool has not returned an ordered machine. Null for an agent that joined by other means. */
  readonly reason: string | null;
}

export interface PoolListing {
  readonly pools: readonly PoolInfo[];
}

/** What `pool run` has learned since its last report. */
export interface CloudReport {
  readonly created: readonly string[];
  readonly failed: readonly CloudFailure[];
  readonly list?: CloudList;
  /** The latest failure to list or delete, until that verb succeeds. */
  readonly error?: string;
}

export interface CloudFailure {
  readonly name: string;
  readonly message: string;
}

export interface CloudList {
  readonly names: readonly string[];
  /** The machines that the program had deleted before it listed. */
  readonly deleted: readonly string[];
}

export interface CloudOrders {
  readonly create: readonly string[];
  readonly delete: readonly string[];
  /** The leader would order machines, but only in response to a report with a list. */
  readonly needsList: boolean;
}

export const CLOUD_ERROR_CHARACTERS_MAX = 500;
