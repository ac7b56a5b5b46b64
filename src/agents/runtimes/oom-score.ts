// The OOM score of tasks. When the host runs out of memory, the kernel must kill them before the agent and their shims.
//
// The kernel kills the process with the most points: its oom_score_adj, plus its memory in thousandths of the limit that
// was reached. With the request subtracted from the adjustment, a process passes AT_REQUEST_POINTS at the moment when it
// exceeds the request. Containers with many small processes, and very large neighbors, need the agent's measurement too.
import { readFileSync } from "node:fs";
import { type ContainerLimits, requestBytesOf } from "../runtime.ts";

const TASK_OOM_SCORE_ADJ = 100;
export const OOM_SCORE_ADJ_MAX = 1_000;
const AT_REQUEST_POINTS = 800;
const ABOVE_REQUEST_POINTS = 900;
/** containerd's shims have 1 more than containerd. */
const ABOVE_SHIMS = 2;

/** What decides a container's score, apart from its limits. */
export interface OomContext {
  /** The result of `taskOomScoreAdj`. */
  readonly base: number;
  /** The memory for all tasks. */
  readonly machineBytes: number;
  /** The lowest limit that the container shares with others: its namespace's or the machine's. */
  readonly sharedBytes: number;
  /** Whether the agent has a revocable container, which must die first. */
  readonly hasRevocable: boolean;
}

export function canExceedRequest(limits: ContainerLimits): boolean {
  return limits.memoryBytes === 0 || limits.memoryBytes > requestBytesOf(limits);
}

/** Revocable containers die first, then those above their request, and then the others. */
export function oomScoreAdjOf(limits: ContainerLimits, usedBytes: number, context: OomContext): number {
  const { base, machineBytes, sharedBytes, hasRevocable } = context;
  if (limits.revocable) return OOM_SCORE_ADJ_MAX;
  // The executor must outlast the containers that it runs.
  if (limits.delegates) return base;
  const request = points(requestBytesOf(limits), sharedBytes);
  const lowest = base - TASK_OOM_SCORE_ADJ + ABOVE_SHIMS;
  const within = Math.max(lowest, AT_REQUEST_POINTS - request);
  if (!canExceedRequest(limits)) return Math.min(base, within);
  if (usedBytes <= requestBytesOf(limits)) return within;
  if (hasRevocable) return Math.max(lowest, ABOVE_REQUEST_POINTS - points(usedBytes, machineBytes));
  return Math.max(lowest, ABOVE_REQUEST_POINTS, OOM_SCORE_ADJ_MAX - request);
}

function points(bytes: number, limitBytes: number): number {
  return Math.round((OOM_SCORE_ADJ_MAX * bytes) / Math.max(1, limitBytes));
}

/** Always at least the agent's oom_score_adj: lowering it needs a capability that a containerized agent may lack. */
export function taskOomScoreAdj(): number {
  const agent = Number.parseInt(readFileSync("/proc/self/oom_score_adj", "latin1"), 10);
  return Math.min(OOM_SCORE_ADJ_MAX, Math.max(agent, 0) + TASK_OOM_SCORE_ADJ);
}
