// Labels of an ExecutorInfo, for executors that host a runtime of their own, and the environment variables that agents
// give such executors. Each label needs `privileged` in the workload policy and an executor without an image.
import type { ExecutorInfo, TaskInfo } from "./types.ts";

/** `true`: the executor gets a cgroup below its own, in which it may create cgroups. */
export const DELEGATE_CGROUP_LABEL = "TEPUI_DELEGATE_CGROUP";
/** The maximum number of processes and threads of the executor and all its descendants, or `max`. */
export const PIDS_LIMIT_LABEL = "TEPUI_PIDS_LIMIT";
/** `true`: the executor's hard memory limit shrinks when tasks end. */
export const SHRINK_LIMITS_LABEL = "TEPUI_SHRINK_LIMITS";
/** A shell command that the agent runs after the executor has ended, with the executor's user and environment. */
export const CLEANUP_COMMAND_LABEL = "TEPUI_CLEANUP_COMMAND";

/** On a task of an executor with a delegated cgroup: the name of the cgroup below it that has the task's processes. */
export const TASK_CGROUP_LABEL = "TEPUI_TASK_CGROUP";

/** The agent adds it to a task of such an executor: the CDI names of the task's GPUs, separated by commas. */
export const TASK_GPUS_LABEL = "TEPUI_TASK_GPUS";

/** For such an executor on an agent that has GPUs or may find some later: `AgentGpus` as JSON. */
export const GPUS_VARIABLE = "TEPUI_AGENT_GPUS";
export interface AgentGpus {
  /** By their Container Device Interface (CDI) names. */
  readonly devices: readonly string[];
  readonly specDirs: readonly string[];
  /** How many GPUs the agent offers, including those in use. All if omitted. */
  readonly offered?: number;
  /** The path of a file in which the agent keeps this object up to date. */
  readonly file?: string;
}

/** The delegated cgroup's path, relative to the root of each hierarchy. */
export const CGROUP_VARIABLE = "TEPUI_CGROUP";
/** The path of an executable that runs the agent's own `tepui`. */
export const COMMAND_VARIABLE = "TEPUI_COMMAND";
/** A directory that the sandbox file API does not serve. The agent removes it after the cleanup command. */
export const PRIVATE_DIR_VARIABLE = "TEPUI_PRIVATE_DIR";
/** The agent's own PATH. An executor's PATH is a fixed default. */
export const AGENT_PATH_VARIABLE = "TEPUI_AGENT_PATH";

const LABELS = [DELEGATE_CGROUP_LABEL, PIDS_LIMIT_LABEL, SHRINK_LIMITS_LABEL, CLEANUP_COMMAND_LABEL];
/** The largest value that the kernel accepts for pids.max. */
const KERNEL_PIDS_MAX = 4_194_304;

export interface ExecutorLabels {
  /** The names of the labels that request something. */
  readonly used: readonly string[];
  /** Descriptions of invalid values. */
  readonly invalid: readonly string[];
  readonly delegatesCgroup: boolean;
  readonly shrinksLimits: boolean;
  /** 0 for no limit. */
  readonly pids: number | undefined;
  readonly cleanupCommand: string | undefined;
}

export function parseExecutorLabels(
  executor: Pick<ExecutorInfo, "labels"> | null | undefined,
): ExecutorLabels {
  const labels = (executor?.labels?.labels ?? []).filter(({ key }) => LABELS.includes(key));
  const values = new Map(labels.map(({ key, value = "" }) => [key, value.trim()]));
  const word = (key: string): string | undefined => values.get(key)?.toLowerCase();
  const pids = word(PIDS_LIMIT_LABEL);
  const isOff = (key: string): boolean => key !== CLEANUP_COMMAND_LABEL && word(key) === "false";
  return {
    used: [...values.keys()].filter((key) => !isOff(key)),
    invalid: [...values].flatMap(([key, value]) => {
      const expected = expectedValue(key, value.toLowerCase());
      return expected === null ? [] : [`a label ${key} that is not ${expected}`];
    }),
    delegatesCgroup: word(DELEGATE_CGROUP_LABEL) === "true",
    shrinksLimits: word(SHRINK_LIMITS_LABEL) === "true",
    pids: pids === undefined ? undefined : Number(pids) || 0,
    cleanupCommand: values.get(CLEANUP_COMMAND_LABEL),
  };
}

/** Returns null if the value is valid. */
function expectedValue(key: string, value: string): string | null {
  if (key === CLEANUP_COMMAND_LABEL) return value === "" || value.includes("\0") ? "a shell command" : null;
  if (key !== PIDS_LIMIT_LABEL) return value === "true" || value === "false" ? null : "true or false";
  const isCount = /^\d+$/.test(value) && Number(value) >= 1 && Number(value) <= KERNEL_PIDS_MAX;
  return isCount || value === "max" ? null : `max or a number from 1 to ${KERNEL_PIDS_MAX}`;
}

/** The name of the task's cgroup within a delegated one; empty if the task declares none. */
export function taskCgroupOf({ labels }: Pick<TaskInfo, "labels">): string {
  return labels?.labels?.findLast(({ key }) => key === TASK_CGROUP_LABEL)?.value ?? "";
}
