// Paths and ports in a node's mount namespace. They are the usual ones, because DaemonSets mount them by name. Short
// paths also keep sockets below the limit of 108 bytes.

/** A tmpfs that hides the host's containerd. */
export const CONTAINERD_STATE = "/run/containerd";
export const CONTAINERD_SOCKET = `${CONTAINERD_STATE}/containerd.sock`;
/** Images and container file systems. A directory on the agent's disk is mounted here. */
export const CONTAINERD_ROOT = `${CONTAINERD_STATE}/root`;
export const KUBELET_ROOT = "/var/lib/kubelet";
export const DEVICE_PLUGINS = `${KUBELET_ROOT}/device-plugins`;
/** containerd caches the results of CNI plugins here. */
export const CNI_CACHE = "/var/lib/cni";

export const KUBELET_PORT = 10250;
