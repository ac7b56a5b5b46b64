// The names of the cluster network that both the state machine and the contract need.

/** The network that every task may join. Named networks share its addresses but are isolated from it. */
export const CLUSTER_NETWORK = "cluster";

/** Named VIPs are `NAME.FRAMEWORK.l4lb.thisdcos.directory`. */
export const VIP_DOMAIN = "l4lb.thisdcos.directory";
