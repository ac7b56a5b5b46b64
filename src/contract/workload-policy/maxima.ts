// Checks the hard limits that a container asks for against those of its namespace.
import { type MaximumName, raiseHint } from "../../access/maxima.ts";
import type { NamespaceMaxima, WorkloadPolicy } from "../../access/workload-policy.ts";
import type { Resource } from "../types.ts";
import type { NamespacePolicy } from "./violation.ts";

export interface AskedLimits {
  /** The memory that counts toward the quota, in MB. */
  readonly requestMb: number;
  /** In MB. */
  readonly memoryMb?: number | undefined;
  /** 0 asks for no limit. */
  readonly pids?: number | undefined;
}

/** A privileged container can leave its cgroup, and a Kubernetes node limits its pods itself. */
export function containerMaxima({ privileged, max = {} }: WorkloadPolicy): NamespaceMaxima {
  return privileged ? {} : max;
}

/** Returns the message for a limit that is too high, or null. An infinite memory limit means the namespace's. */
export function checkMaxima({ name, policy }: NamespacePolicy, asked: AskedLimits): string | null {
  const { memory, pids } = containerMaxima(policy);
  const { requestMb, memoryMb = 0 } = asked;
  const refusal = (limit: MaximumName, allowed: string, remedy: string) =>
    `The workload policy of namespace '${name}' allows ${allowed} (limit ${limit}). ${remedy}, or ask ${raiseHint(name, limit)}`;
  if (memory !== undefined && Number.isFinite(memoryMb) && memoryMb > Math.max(memory, requestMb))
    return refusal(
      "memory",
      `no memory limit above ${memory} MB unless the container requests as much`,
      "Request that memory",
    );
  if (pids !== undefined && asked.pids !== undefined && (asked.pids === 0 || asked.pids > pids))
    return refusal("pids", `at most ${pids} processes in a container`, "Set a lower limit");
  return null;
}

/** For checking a task that has not taken its resources from an offer yet. */
export function requestingMemory<Task>(task: Task, megabytes: number): Task & { resources: Resource[] } {
  return { ...task, resources: [{ name: "mem", type: "SCALAR", scalar: { value: megabytes } }] };
}
