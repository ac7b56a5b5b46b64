// Intentional differences from the Mesos master, also listed in docs/reference/mesos-compatibility.md. The test fails on an unused
// entry and on an unlisted difference.

export interface Difference {
  /** Matches the exchange name. */
  readonly exchange: RegExp;
  /** Matches the line that the comparison reports. */
  readonly what: RegExp;
  readonly why: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    exchange: /^scheduler\/crash-type-unknown$/,
    what: /^status: 400 instead of none$/,
    why: "Mesos aborts on a call of type UNKNOWN; one client must not stop the master.",
  },
  {
    exchange: /^operator\/crash-remove-quota-unset-role$/,
    what: /^status: 400 instead of none$/,
    why: "Mesos aborts; Tepui handles REMOVE_QUOTA like DELETE /quota/ROLE.",
  },
  {
    exchange: /^legacy\/state-summary-jsonp$/,
    what: /^status: 403 instead of 200$/,
    why: "JSONP lets any website read the cluster state, so it requires --allow-jsonp.",
  },
  {
    exchange: /^(operator\/(list-files|read-file)|legacy\/files-debug)$/,
    what: /^status of (LIST_FILES: 400|READ_FILE: 200) instead of 404$|^\.\/master\/log: added$/,
    why: "The recorded master had no log file; the test's master has one.",
  },
  {
    exchange: /^legacy\//,
    what: /^headers: Date,ETag,Content-Length,Content-Type instead of Date,Content-Length,Content-Type$/,
    why: "An ETag lets clients that poll large responses make conditional requests.",
  },
  {
    exchange: /^legacy\/help$/,
    what: /^body: /,
    why: "Tepui has its own help text.",
  },
  {
    exchange: /./,
    what: /(^|\.)(version_info\.git_tag): added$/,
    why: "git_tag holds Tepui's version; `version` is the Mesos API version.",
  },
  {
    exchange: /./,
    what: /(version_info\.|^\.)(build_date|build_time|build_user|git_sha): missing$/,
    why: "The master reports build information only if it was given any.",
  },
  {
    exchange: /./,
    what: /agent_info\.checkpoint: missing$/,
    why: "AgentInfo in the v1 API has no such field: Mesos leaks an internal one in two of its four messages.",
  },
  {
    exchange: /^legacy\/roles$/,
    what: /^\.roles\[0\]\.(allocated|quota\.consumed)\.ports: missing$/,
    why: "The recorded task had ports; the test's task has none.",
  },
  {
    exchange: /^legacy\/slaves-drain(ing|ed)$/,
    what: /^\.slaves\[0\]\.(used_resources_full: empty|unreserved_resources_full\[disk\]\.disk: missing)$/,
    why: "The recorded agent had a second disk and a task that was slow to terminate.",
  },
  {
    exchange: /^(operator|legacy)\/(reserve|create-volumes)/,
    what: /^body: Invalid (RESERVE|CREATE) operation on agent \S+ at slave\(1\)@127\.0\.0\.1:\d+ /,
    why: "The same message with a different agent port.",
  },
  {
    exchange: /^operator\/(reserve-resources-too-much|unreserve-resources-volume-in-place|grow-volume)$/,
    what: /^body: .* does not contain (.+) instead of .* does not contain \1$/,
    why: "The same message, but it lists all currently free resources, sorted by name.",
  },
  {
    exchange: /^scheduler\/launch-no-such-command$/,
    what: /^(event TASK_(STARTING|RUNNING): not sent|\.update\.status\.(source: SOURCE_AGENT instead of SOURCE_EXECUTOR|container_status: missing|reason: added))$/,
    why: "Mesos reports RUNNING before its executor runs the command; Tepui fails the launch with a reason and a code.",
  },
  {
    exchange: /^(scheduler|operator|protobuf|legacy)\//,
    what: /\.status(es\[0\])?\.labels: added$/,
    why: "A command's terminal status has its cause and exit code in labels; Mesos has them only in the message.",
  },
  {
    exchange: /^scheduler\/launch-group$/,
    what: /^\.update\.status\.container_status\.(network_infos|executor_pid): added$/,
    why: "Mesos reports a pod task's address only while it runs; Tepui includes it in every status, as for any task.",
  },
  {
    exchange: /^scheduler\/launch-group$/,
    what: /^\.offers\.offers\[0\]\.executor_ids: missing$/,
    why: "The recorded offer was made while the executor was running; Tepui's is made after it exits.",
  },
  {
    exchange: /^scheduler\/stream-agent-unregisters$/,
    what: /^(\.update\.status\.|message of TASK_LOST)/,
    why: "Tepui's agent kills its tasks and reports that before it unregisters; Mesos marks them lost.",
  },
  {
    exchange: /^scheduler\/launch-(too-much|group-invalid)$/,
    what: /^message of TASK_ERROR: /,
    why: "The same message with resources sorted by name.",
  },
];
