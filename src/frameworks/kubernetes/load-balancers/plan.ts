// Decides which Services get their ports, and on which nodes.
import { compareText } from "../../../kernel/ids.ts";
import { containsPort, type PortRange } from "../../../placement/resources/ports.ts";
import { refusalOf } from "../../shared/definitions/published-ports.ts";
import { type Outcome, openPortsOf, portName, portsOf, type Service, type ServicePort } from "./objects.ts";

/** A node that can receive traffic. */
export interface Host {
  readonly name: string;
  readonly address: string;
  /** The host ports that tasks of any framework hold on its agent. */
  readonly taskPorts: readonly PortRange[];
}

export interface PortRules {
  readonly allowed: readonly PortRange[];
  /** The ports of Tepui's daemons. */
  readonly own: readonly number[];
  readonly nodePorts: readonly PortRange[];
}

/** Hands out the ports within one cluster. A Service keeps the ports that it has; otherwise the oldest comes first. */
export class PortOwners {
  readonly inOrder: readonly Service[];
  readonly #owners = new Map<string, Service>();

  constructor(services: readonly Service[]) {
    const key = ({ metadata }: Service) => `${metadata.creationTimestamp} ${metadata.uid}`;
    this.inOrder = services.toSorted((a, b) => compareText(key(a), key(b)));
    for (const service of this.inOrder.toReversed()) {
      const open = openPortsOf(service).map(portName);
      for (const name of portsOf(service).map(portName))
        if (open.includes(name)) this.#owners.set(name, service);
    }
  }

  conflictOf(service: Service): string | undefined {
    for (const name of portsOf(service).map(portName)) {
      const { uid, namespace, name: owner } = (this.#owners.get(name) ?? service).metadata;
      if (uid !== service.metadata.uid)
        return `port ${name} is already in use by the Service ${namespace}/${owner}; choose another`;
    }
    return undefined;
  }

  grant(service: Service): void {
    for (const port of portsOf(service)) this.#owners.set(portName(port), service);
  }
}

export function forbiddenPortOf(service: Service, rules: PortRules): string | undefined {
  for (const port of portsOf(service)) {
    const reason = whyForbidden(port, rules);
    if (reason !== null) return `port ${portName(port)} cannot be published: ${reason}`;
  }
  return undefined;
}

function whyForbidden(
  { port, protocol }: ServicePort,
  { allowed, own, nodePorts }: PortRules,
): string | null {
  if (protocol !== "TCP" && protocol !== "UDP") return "only TCP and UDP are supported";
  return containsPort(nodePorts, port)
    ? "it is in the cluster's NodePort range"
    : refusalOf(port, allowed, own);
}

export function refused(reason: string, message: string): Outcome {
  return { addresses: [], type: "Warning", reason, message };
}

/**
 * Chooses the nodes of a Service that has its ports.
 * @param servingNodes the names of the nodes with a pod that serves it
 */
export function place(
  service: Service,
  hosts: readonly Host[],
  servingNodes: () => ReadonlySet<string>,
): Outcome {
  const { loadBalancerIP = "", externalTrafficPolicy } = service.spec;
  const requested = hosts.filter(({ address }) => loadBalancerIP === "" || address === loadBalancerIP);
  if (requested.length === 0 && loadBalancerIP !== "")
    return refused(
      "AddressUnavailable",
      `loadBalancerIP ${loadBalancerIP} is not the address of a ready node`,
    );
  const local = externalTrafficPolicy === "Local" ? servingNodes() : undefined;
  const candidates = requested.filter(({ name }) => local?.has(name) ?? true);
  if (candidates.length === 0) {
    const message = local
      ? "no node has a ready pod of the Service"
      : "no node is ready; one starts with the first pod";
    return { addresses: [], type: "Normal", reason: "WaitingForNodes", message };
  }
  const ports = portsOf(service);
  const takenOn = ({ taskPorts }: Host) => ports.find(({ port }) => containsPort(taskPorts, port))?.port;
  const addresses = candidates.flatMap((host) => (takenOn(host) === undefined ? host.address : [])).sort();
  const taken = candidates.find((host) => takenOn(host) !== undefined);
  if (taken !== undefined) {
    const message = `a task has the host port ${takenOn(taken)} on ${taken.name}, so that node is left out`;
    return { addresses, type: "Warning", reason: "HostPortInUse", message };
  }
  const message = `the nodes accept connections on ${ports.map(portName).join(", ")}`;
  return { addresses, type: "Normal", reason: "EnsuredLoadBalancer", message };
}
