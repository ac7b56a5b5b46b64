// Timeouts and rates of the control plane.

/** Between two attempts to bootstrap a cluster or to publish its API servers. */
export const BOOTSTRAP_RETRY_MS = 250;
/** Between two readiness checks of an API server. */
export const READINESS_POLL_MS = 200;
/** For one readiness check. */
export const READINESS_TIMEOUT_MS = 3_000;
/** Covers a bind, which waits for an offer and for the pod's task to run. */
export const EXTENDER_TIMEOUT_SECONDS = 30;
/** The rate of API requests of the scheduler, and of each controller. */
export const CLIENT_QPS = 500;
export const CLIENT_BURST = 1_000;
export const POD_BACKOFF_SECONDS_MAX = 2;
/** Beyond this number, Kubernetes deletes the oldest terminated pods. */
export const TERMINATED_PODS_MAX = 2_500;
/** Longer than Kubernetes' defaults, so that a leader keeps its lease through a failover of the framework. */
export const ELECTION_LEASE_SECONDS = 30;
/** A leader that cannot renew its lease for this long exits. */
export const ELECTION_RENEW_SECONDS = 25;
/** Between attempts to acquire or renew the lease. */
export const ELECTION_RETRY_SECONDS = 2;
/** An API server that exits this often in quick succession, and has never been ready, fails its task. */
export const START_FAILURES_MAX = 3;
/** How long the API server's connection to the etcd adapter waits for a framework leader. gRPC gives up after this long. */
export const ETCD_CONNECT_MS_MAX = 20_000;
/** How long kubeconfigs are accepted after the start of a probe that found the API server connected. */
export const GUARD_CONFIRMED_MS = 5_000;
/** How long their requests wait for such a probe. It outlasts a failover of the framework. */
export const GUARD_WAIT_MS = 20_000;
/** Between two checks that the kubeconfigs with open streams still have their rights. */
export const STREAM_CHECK_MS = 10_000;
