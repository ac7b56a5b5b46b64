// The OOM score of tasks. When the host runs out of memory, the kernel must kill them before the agent and their shims.
import { readFileSync } from "node:fs";

const TASK_OOM_SCORE_ADJ = 100;
const OOM_SCORE_ADJ_MAX = 1_000;

/** Always at least the agent's oom_score_adj: lowering it needs a capability that a containerized agent may lack. */
export function taskOomScoreAdj(): number {
  const agent = Number.parseInt(readFileSync("/proc/self/oom_score_adj", "latin1"), 10);
  return Math.min(OOM_SCORE_ADJ_MAX, Math.max(agent, 0) + TASK_OOM_SCORE_ADJ);
}
