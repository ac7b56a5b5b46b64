// Builds the KillPolicy of a task.
import type { TaskInfo } from "../../../contract/types.ts";

const NS_PER_SECOND = 1_000_000_000;

export function killPolicyOf(seconds: number | undefined): Pick<TaskInfo, "kill_policy"> {
  if (seconds === undefined) return {};
  return { kill_policy: { grace_period: { nanoseconds: BigInt(Math.round(seconds * NS_PER_SECOND)) } } };
}
