// Reads the namespaces from the services' `/v2/info`, so that definitions can be validated before they are sent.
import type { WorkloadPolicy } from "../../contract/auth/namespaces.ts";
import { type Namespaces, NO_NAMESPACES } from "../../frameworks/shared/definitions/namespaces.ts";

export interface NamespacesInfo {
  /** Absent if the client may view none. */
  readonly namespaces?: {
    readonly policies: Readonly<Record<string, WorkloadPolicy>>;
    readonly hasClusterNetwork: boolean;
    readonly localNetworks?: readonly string[];
  };
}

export function parseNamespaces({ namespaces }: NamespacesInfo): Namespaces {
  if (namespaces === undefined) return NO_NAMESPACES;
  return { ...namespaces, policies: new Map(Object.entries(namespaces.policies)) };
}
