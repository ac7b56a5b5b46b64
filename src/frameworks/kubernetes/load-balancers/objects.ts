// The Kubernetes objects that the load balancer controller reads and writes.

import type { PortRange } from "../../../placement/resources/ports.ts";
import { formatPortRanges } from "../../shared/definitions/published-ports.ts";
import type { EventText } from "../client/events.ts";
import { validatingPolicy } from "../client/policies.ts";
import type { Condition, KubernetesObject, Manifest } from "../client/types.ts";

/** It also marks the Services whose addresses are Tepui's. */
const CONDITION = "tepui.io/LoadBalancer";

export interface ServicePort {
  readonly protocol: string;
  readonly port: number;
}

export interface Service extends KubernetesObject {
  readonly spec: {
    readonly type?: string;
    readonly ports?: readonly ServicePort[];
    readonly loadBalancerClass?: string;
    readonly loadBalancerIP?: string;
    readonly externalTrafficPolicy?: string;
  };
  readonly status?: {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly ports?: readonly ServicePort[] }[];
    };
    readonly conditions?: readonly (Condition & { readonly lastTransitionTime?: string })[];
  };
}

export interface Node extends KubernetesObject {
  readonly status?: {
    readonly conditions?: readonly Condition[];
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  };
}

export interface EndpointSlice extends KubernetesObject {
  readonly endpoints?:
    | readonly { readonly nodeName?: string; readonly conditions?: { readonly serving?: boolean } }[]
    | null;
}

/** What the controller has decided for a Service. */
export interface Outcome extends EventText {
  readonly addresses: readonly string[];
}

export function conditionOf({ status }: Service) {
  return status?.conditions?.find(({ type }) => type === CONDITION);
}

/** A Service with a class, or with addresses that Tepui did not write, belongs to another controller. */
export function isManaged(service: Service): boolean {
  const { spec, status } = service;
  const isForeign = status?.loadBalancer?.ingress !== undefined && conditionOf(service) === undefined;
  return spec.type === "LoadBalancer" && spec.loadBalancerClass === undefined && !isForeign;
}

/** Undefined if the node must get no traffic. */
export function addressOf({ metadata, status }: Node): string | undefined {
  const isReady = status?.conditions?.some((each) => each.type === "Ready" && each.status === "True");
  const isExcluded =
    metadata.labels?.["node.kubernetes.io/exclude-from-external-load-balancers"] !== undefined;
  return isReady && !isExcluded
    ? status?.addresses?.find(({ type }) => type === "InternalIP")?.address
    : undefined;
}

export function isSliceOf({ metadata }: EndpointSlice, { metadata: { namespace, name } }: Service): boolean {
  return metadata.namespace === namespace && metadata.labels?.["kubernetes.io/service-name"] === name;
}

export function portsOf({ spec }: Service): readonly ServicePort[] {
  return (spec.ports ?? []).map(({ protocol, port }) => ({ protocol, port }));
}

/** The ports that the controller has opened, which can be older than the spec. */
export function openPortsOf({ status }: Service): readonly ServicePort[] {
  return status?.loadBalancer?.ingress?.[0]?.ports ?? [];
}

export function portName({ port, protocol }: ServicePort): string {
  return `${port}/${protocol}`;
}

export function hasOutcome(service: Service, { addresses, message }: Outcome): boolean {
  const current = service.status?.loadBalancer?.ingress ?? [];
  const ports = addresses.length === 0 ? [] : portsOf(service);
  return (
    conditionOf(service)?.message === message &&
    current.map(({ ip }) => ip).join() === addresses.join() &&
    openPortsOf(service).map(portName).join() === ports.map(portName).join()
  );
}

/**
 * A merge patch of the status. It fails if the Service has changed, because a new port has not been claimed.
 * @param outcome undefined if the Service is no longer a load balancer
 */
export function statusPatch(service: Service, outcome: Outcome | undefined, wallMs: number): object {
  const metadata = { resourceVersion: service.metadata.resourceVersion };
  const others = service.status?.conditions?.filter(({ type }) => type !== CONDITION) ?? [];
  if (outcome === undefined) return { metadata, status: { conditions: others } };
  const { addresses, reason, message } = outcome;
  const [previous, status] = [conditionOf(service), addresses.length > 0 ? "True" : "False"];
  const lastTransitionTime =
    previous?.status === status ? previous.lastTransitionTime : new Date(wallMs).toISOString();
  // With the mode VIP, kube-proxy translates the address on every node.
  const ingress = addresses.map((ip) => ({ ip, ipMode: "VIP", ports: portsOf(service) }));
  const conditions = [...others, { type: CONDITION, status, reason, message, lastTransitionTime }];
  return { metadata, status: { loadBalancer: { ingress }, conditions } };
}

/**
 * kube-proxy opens a port that is added to a Service with addresses before the controller has seen it. A port of the masters
 * would cut off the controller itself.
 */
export function portPolicy(publishable: readonly PortRange[]): readonly Manifest[] {
  const tests = [
    "oldObject.spec.ports.exists(old, old.port == each.port)",
    ...publishable.map(({ begin, end }) => `(each.port >= ${begin} && each.port <= ${end})`),
  ];
  const hasAddresses = `oldObject.?status.?conditions.orValue([]).exists(each, each.type == "${CONDITION}" && each.status == "True")`;
  const policy = {
    matchConstraints: {
      resourceRules: [
        { apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources: ["services"] },
      ],
    },
    matchConditions: [
      { name: "is-open", expression: `object.spec.type == "LoadBalancer" && ${hasAddresses}` },
    ],
    validations: [
      {
        expression: `object.spec.ports.all(each, ${tests.join(" || ")})`,
        message: `a load balancer's ports are opened on the nodes' own addresses, so it may use only these: ${formatPortRanges(publishable)}`,
      },
    ],
  };
  return validatingPolicy("tepui-load-balancers", "Deny", policy);
}
