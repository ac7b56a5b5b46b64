// Finds out how full a pool is. Only the monitors are asked, because the OSDs of a full pool hold requests back.
import type { PoolSpace } from "../../../../kernel/volumes/rbd.ts";
import { POOL_NEARLY_FULL_FRACTION } from "./limits.ts";

interface Pool {
  readonly pool_name: string;
  readonly flags_names: string;
  /** A quota of 0 is no limit. */
  readonly quota_max_bytes: number;
  readonly quota_max_objects: number;
}

interface PoolUsage {
  readonly name: string;
  readonly stats: { readonly stored: number; readonly objects: number };
}

/** @param ceph runs a command of `ceph`, and returns its JSON */
export async function poolSpace(
  name: string,
  ceph: (args: readonly string[]) => Promise<string>,
): Promise<PoolSpace> {
  const pools: readonly Pool[] = JSON.parse(await ceph(["osd", "pool", "ls", "detail"]));
  const pool = pools.find(({ pool_name }) => pool_name === name);
  if (pool === undefined) throw new Error(`Ceph has no pool ${name}`);
  const flags = pool.flags_names.split(",");
  if (flags.includes("full")) return "full";
  if (flags.includes("nearfull") || flags.includes("backfillfull")) return "nearly full";
  if (pool.quota_max_bytes + pool.quota_max_objects === 0) return "available";
  // No flag precedes the exhaustion of a quota.
  const usages: readonly PoolUsage[] = JSON.parse(await ceph(["df"])).pools;
  const { stored = 0, objects = 0 } = usages.find((each) => each.name === name)?.stats ?? {};
  const isNear = (used: number, quota: number) => quota > 0 && used >= quota * POOL_NEARLY_FULL_FRACTION;
  return isNear(stored, pool.quota_max_bytes) || isNear(objects, pool.quota_max_objects)
    ? "nearly full"
    : "available";
}
