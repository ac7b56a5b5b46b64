// How the scheduler starts a node executor. This file is pure, so that the framework's core can import it.
import {
  CGROUP_VARIABLE,
  CLEANUP_COMMAND_LABEL,
  COMMAND_VARIABLE,
  DELEGATE_CGROUP_LABEL,
  PIDS_LIMIT_LABEL,
  SHRINK_LIMITS_LABEL,
} from "../../../contract/executor-labels.ts";

/** Resources of the node's own task: the executor, containerd, the kubelet, kube-proxy and CoreDNS. */
export const NODE_RESOURCES = { cpus: 0.25, mem: 512 } as const;

const EXECUTOR = `"$${COMMAND_VARIABLE}" kubernetes-executor`;

/**
 * With slave propagation the node sees the host's later mounts, and its own mounts end with its last process. On cgroup
 * v2, the delegated cgroup becomes the root of a cgroup namespace; see cgroups.ts.
 */
const COMMAND = [
  `if [ -e /sys/fs/cgroup/cgroup.controllers ] && [ -n "$${CGROUP_VARIABLE}" ]`,
  `then echo $$ > "/sys/fs/cgroup/$${CGROUP_VARIABLE}/cgroup.procs" || exit`,
  "set -- --cgroup",
  "fi",
  `exec unshare "$@" --mount --propagation slave ${EXECUTOR} node`,
].join("; ");

/** The `command` and the `labels` of its ExecutorInfo. */
export const NODE_EXECUTOR = {
  command: { shell: true, value: COMMAND, user: "root" },
  labels: {
    [DELEGATE_CGROUP_LABEL]: "true",
    [SHRINK_LIMITS_LABEL]: "true",
    // The kubelet limits each pod.
    [PIDS_LIMIT_LABEL]: "max",
    [CLEANUP_COMMAND_LABEL]: `exec ${EXECUTOR} node-cleanup`,
  },
};
