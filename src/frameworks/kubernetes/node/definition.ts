// How the scheduler starts a node executor. This file is pure, so that the framework's core can import it.

/** Resources of the node's own task: the executor, containerd, the kubelet, kube-proxy and CoreDNS. */
export const NODE_RESOURCES = { cpus: 0.25, mem: 512 } as const;

export interface NodeExecutorDefinition {
  /** `ExecutorInfo.command`. */
  readonly command: { readonly shell: true; readonly value: string; readonly user: string };
  /** `ExecutorInfo.labels`. */
  readonly labels: Readonly<Record<string, string>>;
}

export function nodeExecutorDefinition(): NodeExecutorDefinition {
  // The node sees the host's later mounts, such as volumes. Its own mounts end with its last process.
  const value = "exec unshare --mount --propagation slave $TEPUI_COMMAND kubernetes-executor node";
  return {
    command: { shell: true, value, user: "root" },
    labels: {
      TEPUI_DELEGATE_CGROUP: "true",
      TEPUI_CLEANUP_COMMAND: "exec $TEPUI_COMMAND kubernetes-executor node-cleanup",
    },
  };
}
