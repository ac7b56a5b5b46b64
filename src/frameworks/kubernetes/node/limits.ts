// Timeouts and bounds of the node executor.

/** A pod's task ends if the pod has not been bound to the node after this long. */
export const BIND_TIMEOUT_MS = 30_000;
/** How often the executor repeats a refused eviction or a failed request. */
export const POD_RETRY_MS = 1000;
/** Kubernetes' default `terminationGracePeriodSeconds`. */
export const POD_GRACE_MS_DEFAULT = 30_000;
/** After a pod's grace period, the kubelet gets this long to report the pod's end. */
export const KUBELET_REPORT_MS = 3000;
/** On an overloaded host, a start has taken two minutes. Below the framework's own timeout, which knows no reason. */
export const NODE_READY_TIMEOUT_MS = 240_000;
/** The cleanup of the previous node may still hold the host's lock. */
export const HOST_LOCK_TIMEOUT_MS = 5000;
/** The interval of polls on the host, such as for a cgroup to become empty. */
export const HOST_POLL_MS = 50;
export const UNUSED_IMAGE_HOURS_MAX = 24;
/** A node that is not ready yet fails after this many exits of one program in quick succession. */
export const START_FAILURES_MAX = 5;
/** Processes and threads of one pod, so that a fork bomb spares the node's programs. */
export const POD_PIDS_MAX = 8192;
/** All pods together may use this much more than their limits, so that a pod reaches its own limit first. */
export const PODS_HEADROOM_MB = 32;
/** How often the executor tries again to lower the memory limit of all pods. */
export const PODS_LIMIT_RETRY_MS = 1000;
/** How often the device plugin checks whether the kubelet has restarted. */
export const PLUGIN_POLL_MS = 200;
/** How often a node without GPUs checks whether its agent has found some. */
export const GPUS_POLL_MS = 1_000;

/** How often the executor reads the pods' peak memory. The kubelet looks for exited containers once per second. */
export const PEAK_MEMORY_POLL_MS = 250;
