// The limits of namespaces.

/** Namespaces in a cluster. Further ones are rejected. */
export const NAMESPACES_MAX = 1_000;
/** Principals, tokens and groups in one namespace. Further ones are rejected. */
export const NAMESPACE_MEMBERS_MAX = 500;
/** Principals and tokens that are confined to their namespaces. Further members are rejected. */
export const CONFINED_PRINCIPALS_MAX = 10_000;
