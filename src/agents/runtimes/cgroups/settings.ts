// Converts container limits to cgroup interface files and values, for cgroup v1 and v2.
import type { ContainerLimits } from "../../runtime.ts";
import {
  CFS_PERIOD_US,
  CONTAINER_PIDS_MAX,
  CPU_WEIGHT_MAX,
  MAX_CPU_SHARES,
  MIN_CFS_QUOTA_US,
  MIN_CPU_SHARES,
} from "../limits.ts";
import type { Hierarchy } from "./mounts.ts";

export interface Setting {
  readonly file: string;
  readonly value: string;
  /** Some kernels lack the file, for example without swap accounting. The memory limit then excludes swap. */
  readonly optional: boolean;
}

/** The kernel refuses a weight for an idle cgroup. */
const NOT_IDLE = optional("cpu.idle", "0");

/**
 * cgroup v1 CPU shares: 1024 per CPU.
 * @param cpuMillis millicores, above 0
 */
export function cpuShares(cpuMillis: number): number {
  const shares = Math.floor((cpuMillis * 1024) / 1000);
  return Math.min(MAX_CPU_SHARES, Math.max(MIN_CPU_SHARES, shares));
}

/**
 * Microseconds of CPU time per CFS_PERIOD_US.
 * @param cpuMillis millicores, above 0
 */
export function cpuQuotaUs(cpuMillis: number): number {
  return Math.max(MIN_CFS_QUOTA_US, Math.floor((cpuMillis * CFS_PERIOD_US) / 1000));
}

/**
 * cgroup v2 CPU weight: 100 per CPU, which is proportional from 0.01 to 100 CPUs. runc's conversions from shares are
 * not: before 1.3.2, 0.1 CPUs get a weight of 4, and later versions use a curve.
 * @param cpuMillis millicores, above 0
 */
export function cpuWeight(cpuMillis: number): number {
  return Math.min(CPU_WEIGHT_MAX, Math.max(1, Math.round(cpuMillis / 10)));
}

/** Excludes memory.oom.group, so that an OOM kill in one container does not kill the whole pod. */
export function appliesToPods({ file }: Setting): boolean {
  return file !== "memory.oom.group";
}

export function isHardMemoryLimit({ file }: Setting): boolean {
  return ["memory.limit_in_bytes", "memory.memsw.limit_in_bytes", "memory.max"].includes(file);
}

/** The settings for the hierarchy's controllers, in write order. */
export function settingsFor(hierarchy: Hierarchy, limits: ContainerLimits): readonly Setting[] {
  const cpu = hierarchy.controllers.includes("cpu") ? cpuSettings(hierarchy.version, limits) : [];
  const memory = hierarchy.controllers.includes("memory") ? memorySettings(hierarchy.version, limits) : [];
  const pids = limits.pids ?? CONTAINER_PIDS_MAX;
  const processes =
    hierarchy.controllers.includes("pids") && pids > 0 ? [required("pids.max", `${pids}`)] : [];
  return [...cpu, ...memory, ...processes];
}

/** Like `settingsFor`, but for an existing cgroup: also resets limits that no longer apply. */
export function updateSettingsFor(
  { version, controllers }: Hierarchy,
  limits: ContainerLimits,
): readonly Setting[] {
  const { cpuHard, memoryBytes, softMemoryBytes = 0, pids } = limits;
  const isV1 = version === 1;
  const cpu = [optional(isV1 ? "cpu.cfs_quota_us" : "cpu.max", isV1 ? "-1" : `max ${CFS_PERIOD_US}`)];
  const soft = [optional(isV1 ? "memory.soft_limit_in_bytes" : "memory.low", isV1 ? "-1" : "0")];
  const hard = isV1
    ? [optional("memory.memsw.limit_in_bytes", "-1"), required("memory.limit_in_bytes", "-1")]
    : [required("memory.max", "max")];
  return [
    ...(controllers.includes("cpu")
      ? [NOT_IDLE, ...(cpuHard ? [] : cpu), ...cpuSettings(version, limits)]
      : []),
    ...(controllers.includes("memory")
      ? [
          ...(softMemoryBytes > 0 ? [] : soft),
          ...(memoryBytes > 0 ? [] : hard),
          ...memorySettings(version, limits),
        ]
      : []),
    ...(controllers.includes("pids") && pids !== undefined ? [optional("pids.max", `${pids || "max"}`)] : []),
  ];
}

/** The minimum weight is for kernels before 5.15, which lack `cpu.idle`. */
export function idleSettings(version: 1 | 2): readonly Setting[] {
  return [NOT_IDLE, weightSetting(version, 1), optional("cpu.idle", "1")];
}

function weightSetting(version: 1 | 2, cpuMillis: number): Setting {
  return version === 1
    ? required("cpu.shares", `${cpuShares(cpuMillis)}`)
    : required("cpu.weight", `${cpuWeight(cpuMillis)}`);
}

function cpuSettings(version: 1 | 2, limits: ContainerLimits): readonly Setting[] {
  const { cpuMillis, cpuHard, cpuQuotaMillis = cpuMillis, revocable } = limits;
  if (cpuMillis <= 0) return revocable ? idleSettings(version) : [];
  const weight = revocable ? idleSettings(version) : [weightSetting(version, cpuMillis)];
  if (!cpuHard) return weight;
  const quota = cpuQuotaUs(cpuQuotaMillis);
  return version === 2
    ? [...weight, required("cpu.max", `${quota} ${CFS_PERIOD_US}`)]
    : [
        ...weight,
        required("cpu.cfs_period_us", `${CFS_PERIOD_US}`),
        required("cpu.cfs_quota_us", `${quota}`),
      ];
}

function memorySettings(version: 1 | 2, limits: ContainerLimits): Setting[] {
  const { memoryBytes, softMemoryBytes = 0, delegates } = limits;
  const softFile = version === 1 ? "memory.soft_limit_in_bytes" : "memory.low";
  const soft = softMemoryBytes > 0 ? [optional(softFile, `${softMemoryBytes}`)] : [];
  if (memoryBytes <= 0) return soft;
  const bytes = `${memoryBytes}`;
  if (version === 1) {
    return [
      required("memory.limit_in_bytes", bytes),
      optional("memory.memsw.limit_in_bytes", bytes),
      ...soft,
    ];
  }
  return [
    required("memory.max", bytes),
    optional("memory.swap.max", "0"),
    optional("memory.oom.group", delegates === true ? "0" : "1"),
    ...soft,
  ];
}

function required(file: string, value: string): Setting {
  return { file, value, optional: false };
}

function optional(file: string, value: string): Setting {
  return { file, value, optional: true };
}
