// Takes preempted instances out of load balancing during their notice. The master sends the kill.
import type { PreemptionNotice } from "../../../sdk/pure.ts";
import type { Core } from "../core.ts";
import { isIdle, putInstance } from "../instances/instances.ts";
import { findTask } from "../tasks/find-task.ts";

export function handlePreemptionNotice(core: Core, { taskIds, killAtMs }: PreemptionNotice): void {
  for (const taskId of taskIds) {
    const instance = findTask(core, taskId)?.instance;
    if (instance === undefined || isIdle(instance) || instance.condition === "Killing") continue;
    // If the master does not kill the instance after all, the retry of this kill restarts it.
    core.lastCallAt.set(instance.id, core.nowMs + Math.max(0, killAtMs - core.wallMs));
    putInstance(core, { ...instance, condition: "Killing", since: core.wallMs });
  }
}
