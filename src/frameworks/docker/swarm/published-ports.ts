// A service's published ports, which forward to its ready instances.
import type { Engine, PortBackend } from "../engine.ts";
import type { PublishedPort } from "../model.ts";
import { readyInstancesOf } from "./app-state.ts";
import type { Service } from "./model.ts";
import type { ServiceSpec } from "./spec/types.ts";

export function portRequestsOf({ EndpointSpec }: ServiceSpec): readonly PublishedPort[] {
  return (EndpointSpec?.Ports ?? []).map(({ TargetPort = 0, PublishedPort = 0, Protocol = "tcp" }) => ({
    containerPort: TargetPort,
    protocol: Protocol,
    hostIp: "",
    hostPort: PublishedPort,
  }));
}

export async function updateBackends({ agents, ports }: Engine, service: Service): Promise<void> {
  if (service.ports.length === 0) return;
  const backends: PortBackend[] = [];
  for (const { place, tasks } of readyInstancesOf(service)) {
    const [{ containerId, ipAddresses = [] } = {}] = Object.values(tasks);
    const agent = place && (await agents.find(place.agentId));
    if (agent === undefined || containerId === undefined) continue;
    backends.push({ agentAddress: agent.address, containerId, ipAddress: ipAddresses[0]?.ipAddress ?? "" });
  }
  await ports.setBackends(service.namespace, service.id, backends);
}
