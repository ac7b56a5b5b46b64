// The annotations with which a node's executor describes its network on its Node. Older executors set none.

/** The address of the node's CoreDNS. */
export const DNS_ADDRESS_ANNOTATION = "tepui.io/dns-address";
/** `ENFORCED`, or the reason why the node's rules are out of date. */
export const POLICY_ANNOTATION = "tepui.io/network-policy";
export const ENFORCED = "enforced";
