// The limits of namespaces.

/** Namespaces in a cluster. Further ones are rejected. */
export const NAMESPACES_MAX = 1_000;
/** Principals, tokens and groups in one namespace. Further ones are rejected. */
export const NAMESPACE_MEMBERS_MAX = 500;
/** Principals and tokens that are confined to their namespaces. Further members are rejected. */
export const CONFINED_PRINCIPALS_MAX = 10_000;
/** Deleted namespaces that the masters remember. The oldest one's name then counts as never used. */
export const DELETED_NAMESPACES_MAX = 10_000;
/** Objects that are recorded as remains of a deleted namespace. With more, everything under its name counts. */
export const NAMESPACE_REMAINS_MAX = 1_000;
/** What a namespace with the limit `addresses` may take of one agent's subnet, so that others find a free address. */
export const NAMESPACE_AGENT_ADDRESSES_MAX = 192;
/** The logins of a namespace's members, and separately their agent tickets. The cluster has TOKENS_MAX for all. */
export const NAMESPACE_LOGINS_MAX = 2_000;
/** All tokens of a namespace together may have this multiple of one member's limits `stores` and `store`. */
export const NAMESPACE_STORES_FACTOR = 5;
