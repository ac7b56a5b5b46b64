// The fields of NetworkPolicies and pods that enforcement reads.
import { ipVersionOf } from "../../../../kernel/address.ts";
import type { KubernetesObject, LabelSelector } from "../../client/types.ts";

export type Labels = Readonly<Record<string, string>>;
export type Protocol = "TCP" | "UDP" | "SCTP";
export type Direction = "Ingress" | "Egress";

export interface PolicyPeer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
}

export interface PolicyPort {
  readonly protocol: Protocol;
  /** A string is the name of a port of the destination pod. */
  readonly port?: number | string;
  readonly endPort?: number;
}

/** An empty list restricts nothing. */
export interface PolicyRule {
  readonly from?: readonly PolicyPeer[];
  readonly to?: readonly PolicyPeer[];
  readonly ports?: readonly PolicyPort[];
}

/** The API server fills in `policyTypes` and each `protocol`. */
export interface NetworkPolicy extends KubernetesObject {
  readonly spec: {
    readonly podSelector?: LabelSelector;
    readonly policyTypes: readonly Direction[];
    readonly ingress?: readonly PolicyRule[];
    readonly egress?: readonly PolicyRule[];
  };
}

export interface ContainerPort {
  readonly name?: string;
  readonly protocol: Protocol;
  readonly containerPort: number;
}

interface Container {
  readonly ports?: readonly ContainerPort[];
  readonly restartPolicy?: string;
}

export interface NetworkedPod extends KubernetesObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly hostNetwork?: boolean;
    readonly containers: readonly Container[];
    readonly initContainers?: readonly Container[];
  };
  readonly status?: { readonly phase?: string; readonly podIP?: string };
}

/** A pod at one address. */
export interface Endpoint {
  readonly namespace: string | undefined;
  readonly labels: Labels;
  readonly address: string;
  readonly ports: readonly ContainerPort[];
}

export function endpointOf({ metadata, spec }: NetworkedPod, address: string): Endpoint {
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === "Always");
  const ports = [...spec.containers, ...sidecars].flatMap((container) => container.ports ?? []);
  return { namespace: metadata.namespace, labels: metadata.labels ?? {}, address, ports };
}

/** Undefined unless the pod has an address of its own. A pod that has ended still lists the one that it has released. */
export function addressOf({ spec, status }: NetworkedPod): string | undefined {
  const hasEnded = status?.phase === "Succeeded" || status?.phase === "Failed";
  return spec.hostNetwork || hasEnded || ipVersionOf(status?.podIP ?? "") !== 4 ? undefined : status?.podIP;
}
