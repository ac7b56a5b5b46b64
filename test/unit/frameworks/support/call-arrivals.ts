// When the calls of one subscription reach the master. They overtake each other, except where the SDK's `CallOrder`
// makes one wait.
import { launchedTasks } from "../../../../src/contract/calls/accept.ts";
import type { SchedulerAction } from "../../../../src/frameworks/runtime/core.ts";

export class CallArrivals {
  /** By task id. */
  readonly #launches = new Map<string, number>();
  #lastFilterCall = 0;
  #lastSerialCall = 0;

  /** @param earliestMs the arrival time of a call that waits for no other */
  add(action: SchedulerAction, earliestMs: number): number {
    switch (action.kind) {
      case "accept":
      case "decline":
        for (const { task_id } of action.kind === "accept" ? launchedTasks(action.operations) : [])
          this.#launches.set(task_id.value, earliestMs);
        this.#lastFilterCall = Math.max(this.#lastFilterCall, earliestMs);
        return earliestMs;
      case "revive":
      case "suppress":
      case "roles":
        this.#lastSerialCall = Math.max(
          this.#lastSerialCall,
          earliestMs,
          action.kind === "revive" ? this.#lastFilterCall : 0,
        );
        return this.#lastSerialCall;
      case "kill":
      case "reconcile":
        return (action.kind === "kill" ? [action] : action.tasks).reduce(
          (at, { taskId }) => Math.max(at, this.#launches.get(taskId) ?? 0),
          earliestMs,
        );
      default:
        return earliestMs;
    }
  }
}
