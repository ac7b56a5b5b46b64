// Lifecycle hooks for a pod. A pod has no process and runs as long as one of its containers does. The master sees it as
// an executor.

import { nestedContainers } from "../core.ts";
import { fetchAndLaunch } from "../fetcher/files-first.ts";
import { resizeExecutor } from "../resizing.ts";
import { sendExecutorExited } from "./executor.ts";
import type { LifecycleHooks } from "./rules.ts";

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
    if (outcome.how === "exited") sendExecutorExited(core, pod, outcome.exit.waitStatus);
  },
};
