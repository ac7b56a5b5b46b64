// Renders a container's ports.
import type { PortBinding } from "../containers/api-types.ts";
import type { Container } from "../model.ts";
import { isAttached } from "../networks/model.ts";
import { exposedPortsOf, hasOwnPorts, keyOf } from "./requests.ts";

/** `NetworkSettings.Ports`. A port that is exposed but not published is null. */
export function portMapOf(container: Container): Readonly<Record<string, readonly PortBinding[] | null>> {
  if (!isAttached(container) || !hasOwnPorts(container.definition)) return {};
  const map: Record<string, readonly PortBinding[] | null> = {};
  for (const port of exposedPortsOf(container.definition)) map[keyOf(port)] = null;
  for (const port of container.ports) {
    const addresses = port.hostIp === "" ? ["0.0.0.0", "::"] : [port.hostIp];
    const bindings = addresses.map((HostIp) => ({ HostIp, HostPort: String(port.hostPort) }));
    map[keyOf(port)] = [...(map[keyOf(port)] ?? []), ...bindings];
  }
  return map;
}

interface PortSummary {
  readonly IP?: string;
  readonly PrivatePort: number;
  readonly PublicPort?: number;
  readonly Type: string;
}

/** `Ports` in the list of containers. */
export function portListOf(container: Container): readonly PortSummary[] {
  return Object.entries(portMapOf(container)).flatMap(([key, bindings]) => {
    const [number, Type = ""] = key.split("/");
    const port = { PrivatePort: Number(number), Type };
    return bindings?.map((each) => ({ IP: each.HostIp, ...port, PublicPort: Number(each.HostPort) })) ?? port;
  });
}
