// Translates a Kubernetes Service into the name and the backends of a virtual address.
import { isDnsName, type VirtualPort } from "../../../contract/cluster-network.ts";
import { DECLARED_BACKENDS_MAX } from "../../../contract/limits.ts";
import type { KubernetesObject } from "../client/types.ts";
import type { ClusterSpec } from "../model.ts";

interface Port {
  readonly name?: string;
  readonly protocol?: string;
  readonly port?: number;
}

export interface Service extends KubernetesObject {
  readonly spec: { readonly selector?: object; readonly ports?: readonly Port[] };
}

export interface EndpointSlice extends KubernetesObject {
  readonly addressType: string;
  readonly ports?: readonly Port[] | null;
  readonly endpoints?:
    | readonly { readonly addresses: readonly string[]; readonly conditions?: { readonly ready?: boolean } }[]
    | null;
}

/** `dev.platform` for the cluster `dev` in the namespace `platform`. */
export function serviceGroupOf({ name, role }: Pick<ClusterSpec, "name" | "role">): string {
  const group = role.split("/")[0]?.toLowerCase() ?? "";
  return isDnsName(group) ? `${name}.${group}` : name;
}

/** The ready endpoints of each TCP and UDP port. Ports get equal shares of the limit. */
export function backendsOf({ spec }: Service, slices: readonly EndpointSlice[]): readonly VirtualPort[] {
  const ports = (spec.ports ?? []).slice(0, DECLARED_BACKENDS_MAX);
  return ports.flatMap(({ name = "", protocol = "TCP", port }): readonly VirtualPort[] => {
    if (port === undefined || (protocol !== "TCP" && protocol !== "UDP")) return [];
    const backends = slices
      .flatMap((slice) => readyEndpoints(slice, name))
      .sort((a, b) => (a.address < b.address ? -1 : 1))
      .slice(0, Math.floor(DECLARED_BACKENDS_MAX / ports.length));
    return [{ protocol: protocol === "TCP" ? "tcp" : "udp", port, backends }];
  });
}

/** Kubernetes defines a missing condition as ready. */
function readyEndpoints(
  { addressType, ports, endpoints }: EndpointSlice,
  portName: string,
): VirtualPort["backends"] {
  const port = ports?.find(({ name = "" }) => name === portName)?.port;
  if (addressType !== "IPv4" || port === undefined) return [];
  return (endpoints ?? []).flatMap(({ addresses: [address], conditions }) =>
    address === undefined || conditions?.ready === false ? [] : [{ address, port }],
  );
}
