// Where our agent differs from the recorded one, and why. A row that no exchange needs fails the test, as does a difference
// without a row. docs/reference/mesos-compatibility.md tells the same to users.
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
    why: "Tepui's own version stands in git_tag; `version` is that of the Mesos API.",
  },
  {
    exchange: /./,
    what: /(version_info|^)\.(build_date|build_time|build_user|git_sha): missing$/,
    why: "An agent says nothing of its build but its version.",
  },
  {
    exchange: /./,
    what: /(resource_)?statistics\.(cpus_nr_|cpus_throttled_|mem_(anon|cache|file|mapped_file|unevictable|total)_|mem_total_memsw_|processes|threads)\w*: added$/,
    why: "The recorded agent measured without cgroups; ours tells what Mesos' agents with cgroups tell.",
  },
  {
    exchange: /containers/,
    what: /status\.network_infos: added$/,
    why: "The same addresses as in the updates of its tasks.",
  },
  {
    exchange: /^agent\/get-(executors|state)$/,
    what: /executors\[0\]\.executor_info\.resources: missing$/,
    why: "There is no executor process for a command task, which would need something for itself.",
  },
  {
    exchange: /^agent\/get-(tasks|state)$/,
    what: /\.completed_tasks\[0\]\.(state|status_update_state): TASK_FINISHED instead of TASK_FAILED$/,
    why: "Mesos' order is that of a hash; ours begins with the oldest.",
  },
  {
    exchange: /state$/,
    what: /^\.unreserved_resources_allocated\.ports: missing$/,
    why: "The recorded task held ports; ours has none.",
  },
  {
    exchange: /^agent\/http-files-debug$/,
    what: /\/runs\/[\w-]+: (missing|added)$/,
    why: "The names are paths, which are different ones every time.",
  },
  {
    exchange: /^agent\/http-files-debug$/,
    what: /^\.\/slave\/log: added$/,
    why: "The recorded agent was not told where its log goes.",
  },
  {
    exchange: /^agent\/http-metrics-snapshot$/,
    what: /^\.(containerizer\/|gc\/path_removals_(failed|succeeded)|slave\/recovery_time)\S*: missing$/,
    why: "Not counted.",
  },
  {
    exchange: /^agent\/http-monitor-statistics\.json$/,
    what: /^status: 200 instead of 404$/,
    why: "Monitoring tools still ask by the name that it had in older versions of Mesos.",
  },
];
