// Applies restart policies. An instance that is not restarted stays in the store with its outcome, and counts towards
// the run spec's instances until the configuration changes. The next leader therefore does not run it again.

import type { TaskStatus } from "../../../../contract/types.ts";
import type { Condition, Instance, Outcome } from "../../model.ts";
import { type Core, specOf } from "../core.ts";
import { restartPolicyOf } from "../restart-policy.ts";
import { configVersionOf, isOnEveryAgent } from "../run-spec.ts";
import type { RestartPolicy } from "../settings/labels.ts";
import { recordSkip } from "../state/skips.ts";
import { hasVolumes } from "./instances.ts";

/** `interrupted`: the cluster ended the task. `requested`: a user or the scheduler did, or it was never launched. */
type Cause = "succeeded" | "failed" | "interrupted" | "requested";

/**
 * @param instance has the condition that it had before the status
 * @returns the instance with its restarts, and with an outcome unless it is to be queued again
 */
export function applyRestartPolicy(
  core: Core,
  instance: Instance,
  condition: Condition,
  status: TaskStatus,
): Instance {
  const spec = specOf(core, instance);
  const policy = restartPolicyOf(spec);
  if (spec === undefined || policy === undefined || instance.goal !== "Running") return instance;
  const cause = causeOf(instance, condition, status);
  const outcome = cause === "succeeded" ? "complete" : "failed";
  const isCounted = cause === "succeeded" || cause === "failed";
  const restarts = isCounted ? withRestart(core, instance, policy, configVersionOf(spec)) : instance.restarts;
  const isExhausted = isCounted && (restarts?.count ?? 0) > policy.attemptsMax;
  const isFinal =
    (policy.condition === "none" && cause !== "requested") ||
    (policy.condition === "on-failure" && cause === "succeeded") ||
    isExhausted;
  if (isFinal && (outcome === "failed" || policy.condition === "any"))
    recordSkip(
      core,
      instance.specId,
      isExhausted ? "retries-exhausted" : "restart-policy",
      status.task_id.value,
    );
  const next = restarts === undefined ? instance : { ...instance, restarts };
  const stopped = (each: Outcome): Instance => ({ ...next, goal: "Stopped", outcome: each });
  if (isFinal) return stopped(outcome);
  const wouldLoseCount = isOnEveryAgent(spec) && !hasVolumes(instance) && restarts !== undefined;
  return wouldLoseCount ? stopped("restarting") : next;
}

/** After a container has failed, the agent kills the rest of its pod. The pod then ends like one that was killed. */
export function isCrashedPod(instance: Instance): boolean {
  const tasks = Object.values(instance.tasks);
  return tasks.length > 1 && tasks.some(({ state, kill }) => state === "TASK_FAILED" && kill === undefined);
}

function causeOf(instance: Instance, condition: Condition, status: TaskStatus): Cause {
  const { condition: before, tasks } = instance;
  const { reason, healthy } = status;
  if (condition === "Finished") return "succeeded";
  if (reason === "REASON_INVALID_OFFERS" || (condition === "Dropped" && before === "Provisioned"))
    return "requested";
  if (reason === "REASON_CONTAINER_PREEMPTED" || reason === "REASON_AGENT_DRAINING") return "interrupted";
  if (healthy === false || Object.values(tasks).some(({ health }) => health?.isHealthy === false))
    return "failed";
  if (before === "Killing" && !isCrashedPod(instance)) return "requested";
  if (condition === "Failed" || condition === "Error") return "failed";
  return before === "Provisioned" ? "requested" : "interrupted";
}

function withRestart(
  { nowMs }: Core,
  { restarts }: Instance,
  { attemptsMax, windowMs }: RestartPolicy,
  version: string,
): Instance["restarts"] {
  if (attemptsMax === Infinity) return undefined;
  // An instance with volumes keeps its id in an update.
  const { count = 0, times = [] } = restarts?.version === version ? restarts : {};
  if (windowMs === Infinity) return { version, count: count + 1 };
  const recent = [...times.filter((at) => at > nowMs - windowMs), nowMs];
  return { version, count: recent.length, times: recent };
}

export function withoutOutcome({ outcome: _, ...instance }: Instance): Instance {
  return instance;
}
