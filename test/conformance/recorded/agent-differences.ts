// Intentional differences from the Mesos agent, also listed in docs/reference/mesos-compatibility.md. The test fails on an unused entry
// and on an unlisted difference.
import type { Difference } from "./differences.ts";
import type { OutOfScope } from "./scope.ts";

export const AGENT_OUT_OF_SCOPE: readonly OutOfScope[] = [
  {
    exchange: /-custom$/,
    why: "needs the recorder's own executor program; unit tests cover custom executors",
  },
  { exchange: /-(draining|reserved|rich)$/, why: "needs an agent with disks and reservations" },
];

export const AGENT_DIFFERENCES: readonly Difference[] = [
  {
    exchange: /^agent\/get-version$/,
    what: /version_info\.git_tag: added$/,
    why: "git_tag holds Tepui's version; `version` is the Mesos API version.",
  },
  {
    exchange: /./,
    what: /(version_info|^)\.(build_date|build_time|build_user|git_sha): missing$/,
    why: "The agent reports only its version, no build information.",
  },
  {
    exchange: /./,
    what: /(resource_)?statistics\.(cpus_nr_|cpus_throttled_|mem_(anon|cache|file|mapped_file|unevictable|total|working_set)_|mem_total_memsw_|processes|threads)\w*: added$/,
    why: "The recorded agent ran without cgroups; Tepui reports the statistics of a Mesos agent with cgroups, and the working set.",
  },
  {
    exchange: /containers/,
    what: /status\.network_infos: added$/,
    why: "Tepui reports the same addresses as in the task's status updates.",
  },
  {
    exchange: /^agent\/get-(executors|state)$/,
    what: /executors\[0\]\.executor_info\.resources: missing$/,
    why: "A command task has no executor process, so no executor resources.",
  },
  {
    exchange: /^agent\/get-(tasks|state)$/,
    what: /\.completed_tasks\[0\]\.(state|status_update_state): TASK_FINISHED instead of TASK_FAILED$/,
    why: "Mesos uses hash order; Tepui lists the oldest first.",
  },
  {
    exchange: /state$/,
    what: /^\.unreserved_resources_allocated\.ports: missing$/,
    why: "The recorded task had ports; the test's task has none.",
  },
  {
    exchange: /^agent\/http-files-debug$/,
    what: /\/runs\/[\w-]+: (missing|added)$/,
    why: "The keys are paths, which differ in every run.",
  },
  {
    exchange: /^agent\/http-files-debug$/,
    what: /^\.\/slave\/log: added$/,
    why: "The recorded agent had no log directory configured.",
  },
  {
    exchange: /^agent\/http-metrics-snapshot$/,
    what: /^\.(containerizer\/|gc\/path_removals_(failed|succeeded)|slave\/recovery_time)\S*: missing$/,
    why: "Tepui does not have these metrics.",
  },
  {
    exchange: /^agent\/http-monitor-statistics\.json$/,
    what: /^status: 200 instead of 404$/,
    why: "Monitoring tools still use this path from older Mesos versions.",
  },
];
