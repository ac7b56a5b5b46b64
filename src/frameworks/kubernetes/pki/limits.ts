// The lifetimes of a Kubernetes cluster's certificates.

/** Converts the lifetimes below to milliseconds. */
export const DAY_MS = 86_400_000;
/** The lifetime of the certificates of nodes and control plane replicas. */
export const EXECUTOR_CERTIFICATE_DAYS = 90;
/** The remaining 60 days are the time for which executors keep working without the framework. */
export const EXECUTOR_RENEWAL_DAYS = 30;
/** The lifetime of a kubeconfig whose holder keeps its rights. */
export const KUBECONFIG_DAYS = 30;
/** The framework logs warnings for this long before the cluster's CAs expire. */
export const CA_WARNING_DAYS = 365;
/** Less than the hour by which certificates are backdated. */
export const CLOCK_SKEW_MS_MAX = 1_800_000;
