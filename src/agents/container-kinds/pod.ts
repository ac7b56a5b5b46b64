// Lifecycle hooks for a pod. A pod has no process and runs as long as one of its containers does. The master sees it as
// an executor.

import { nestedContainers } from "../supervisor/core.ts";
import { fetchAndLaunch } from "../supervisor/fetch-and-launch.ts";
import { resizeExecutor } from "../supervisor/resizing.ts";
import { sendExecutorExited } from "./executor.ts";
import type { LifecycleHooks } from "./hooks.ts";

export const podHooks: LifecycleHooks = {
  onStarted(core, pod) {
    resizeExecutor(core, pod);
    for (const member of nestedContainers(core, pod.containerId)) {
      if (member.phase === "launching") fetchAndLaunch(core, member);
    }
  },
  onRecovered() {
    // The pod's containers are recovered individually.
  },
  onTerminated(core, pod, outcome) {
    if (outcome.kind === "exited") sendExecutorExited(core, pod, outcome.exit.waitStatus);
  },
};
