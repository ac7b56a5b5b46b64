// The input and the final report of the lab's job.
import type { TaskStatus } from "../../src/frameworks/sdk/index.ts";

export interface JobPlan {
  /** `host:port` of every master's API. */
  readonly masters: readonly string[];
  /** The directory in which each task records its run. */
  readonly ledger: string;
}

export interface JobReport {
  readonly launched: readonly string[];
  /** By task, in the order of arrival. */
  readonly statuses: readonly (readonly [string, readonly TaskStatus[]])[];
  /** The state of each task's last attempt. */
  readonly outcomes: readonly { readonly id: string; readonly state: string }[];
  readonly errors: readonly string[];
}
