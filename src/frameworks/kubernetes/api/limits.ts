// Limits of the Kubernetes clusters that a services process hosts.

/** All clusters share the leading services process, which holds their objects in memory. */
export const KUBERNETES_CLUSTERS_MAX = 32;
/** The name is part of store names, task ids and DNS names. */
export const KUBERNETES_NAME_CHARACTERS_MAX = 40;
/** The highest `minNodes` of a cluster. */
export const KUBERNETES_MIN_NODES_MAX = 1_000;
