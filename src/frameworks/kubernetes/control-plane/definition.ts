// How the scheduler starts a control plane executor. This file is pure, so that the framework's core can import it.

/** Resources of a replica's task: the executor and the three programs, which use about 600 MB when idle. */
export const CONTROL_PLANE_RESOURCES = { cpus: 0.5, mem: 1_024 } as const;

/** `TaskInfo.limits`. The API server's caches grow with the cluster's objects and custom resource definitions. */
export const CONTROL_PLANE_LIMITS = { cpus: { value: Infinity }, mem: { value: 8_192 } } as const;

/** `ExecutorInfo.command`. It needs no privileges. */
export const CONTROL_PLANE_COMMAND = {
  shell: true,
  value: "exec $TEPUI_COMMAND kubernetes-executor control-plane",
} as const;
