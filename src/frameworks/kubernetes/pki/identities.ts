// The Kubernetes users and groups that certificates name and that the bootstrap objects give rights to.

export const FRAMEWORK_USER = "tepui:framework";
export const COREDNS_USER = "tepui:coredns";
/** The API server as a client of kubelets, for logs and exec. */
export const KUBELET_CLIENT_USER = "kube-apiserver-kubelet-client";
/** The API server as a client of aggregated API servers. */
export const FRONT_PROXY_USER = "front-proxy-client";
/** Kubeconfigs that cannot be revoked: those of earlier releases, and of clusters without authentication. */
export const USERS_GROUP = "tepui:users";
/** Followed by a grant's id. Kubernetes cannot revoke a certificate, but its group can lose its binding. */
export const GRANT_GROUP_PREFIX = "tepui:kubeconfig:";
