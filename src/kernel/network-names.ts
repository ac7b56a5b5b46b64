// The names of the cluster network that both the state machine and the contract need.

/** The network that every task may join. Named networks share its addresses but are isolated from it. */
export const CLUSTER_NETWORK = "cluster";

/** Named VIPs are `NAME.FRAMEWORK.l4lb.thisdcos.directory`. */
export const VIP_DOMAIN = "l4lb.thisdcos.directory";

/**
 * A text attribute with the value `cluster`, in offers of agents that can run tasks on the cluster network. The master
 * adds this attribute and the following ones to offers only; they are not part of the AgentInfo.
 */
export const NETWORK_ATTRIBUTE = "tepui.network";
/**
 * The comma-separated networks that the agent serves itself, such as its CNI configurations. Present only while a name
 * is ambiguous: named networks exist, or the agent has a CNI network called `cluster`.
 */
export const LOCAL_NETWORKS_ATTRIBUTE = "tepui.local-networks";
/** The comma-separated named networks, for an agent that has never joined and whose own networks are unknown. */
export const UNAVAILABLE_NETWORKS_ATTRIBUTE = "tepui.unavailable-networks";
