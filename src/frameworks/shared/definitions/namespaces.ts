// The role and the default network of the services and jobs in a namespace.
import { namespaceNameOf, unixUserOf, type WorkloadPolicy } from "../../../contract/auth/namespaces.ts";
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";

export interface Namespaces {
  /** By namespace name. */
  readonly policies: ReadonlyMap<string, WorkloadPolicy>;
  /** For the namespaces whose name an earlier one had: when they were created, in milliseconds since the epoch. */
  readonly since?: ReadonlyMap<string, number>;
  readonly hasClusterNetwork: boolean;
  /** The bridge and the CNI networks that the agents report. */
  readonly localNetworks?: readonly string[] | undefined;
  /** Identifies this list to the masters. Absent if they cannot wait for its change. */
  readonly version?: string | undefined;
  /** During a request: the client, if one of its namespaces binds it to a Unix user. */
  readonly boundPrincipal?: string;
}

export const NO_NAMESPACES: Namespaces = { policies: new Map(), hasClusterNetwork: false };

/** Returns the namespace that contains a path or a role, if any. */
export function namespaceOf(pathOrRole: string, { policies }: Namespaces): string | undefined {
  const name = namespaceNameOf(pathOrRole);
  return policies.has(name) ? name : undefined;
}

/** Returns `role` if the service or job may use it. Otherwise returns its namespace's role, or `*` outside namespaces. */
export function confinedRole(path: string, role: string, namespaces: Namespaces): string {
  const namespace = namespaceOf(path, namespaces);
  return namespaceOf(role, namespaces) === namespace ? role : (namespace ?? "*");
}

/** Gives a definition without a user the one to which the client is bound. */
export function withBoundUser<Definition extends { readonly user?: string }>(
  path: string,
  definition: Definition,
  { policies, boundPrincipal }: Namespaces,
): Definition {
  const user = definition.user ? undefined : unixUserOf(policies.get(namespaceNameOf(path)), boundPrincipal);
  return user === undefined ? definition : { ...definition, user };
}

/** The master maps the cluster network to the namespace's own network. */
export function defaultNetworkOf({ hasClusterNetwork }: Pick<Namespaces, "hasClusterNetwork">) {
  return hasClusterNetwork
    ? ({ mode: "container", name: CLUSTER_NETWORK } as const)
    : ({ mode: "container/bridge" } as const);
}
