// Lifecycle hooks for a pod. A pod has no process and runs as long as one of its containers does. The master sees it as
// an executor.

import { childrenIn } from "../core.ts";
import { launchWithFiles } from "../fetcher/files-first.ts";
import { resizeExecutor } from "../resizing.ts";
import { tellExited } from "./executor.ts";
import type { KindRules } from "./rules.ts";

export const podRules: KindRules = {
  running(core, pod) {
    resizeExecutor(core, pod);
    for (const member of childrenIn(core, pod.containerId)) {
      if (member.phase === "launching") launchWithFiles(core, member);
    }
  },
  resumed() {
    // The pod's containers are recovered individually.
  },
  ended(core, pod, end) {
    if (end.how === "exited") tellExited(core, pod, end.exit.waitStatus);
  },
};
