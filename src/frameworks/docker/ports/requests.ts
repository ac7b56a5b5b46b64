// Reads the ports that a container exposes and publishes.
import { isIP } from "node:net";
import { invalid } from "../http/errors.ts";
import type { ContainerDefinition, PublishedPort } from "../model.ts";
import { parsePortRange } from "./ranges.ts";

type Definition = Pick<ContainerDefinition, "config" | "hostConfig">;

export interface ExposedPort {
  readonly containerPort: number;
  readonly protocol: string;
}

/** Parses `80` or `80/tcp`. */
function parseKey(key: string): ExposedPort | undefined {
  const [, port, protocol = "tcp"] = /^(\d{1,5})(?:\/(\w+))?$/.exec(key.trim().toLowerCase()) ?? [];
  const containerPort = Number(port);
  return containerPort > 0 && containerPort <= 65_535 ? { containerPort, protocol } : undefined;
}

export function keyOf({ containerPort, protocol }: ExposedPort): string {
  return `${containerPort}/${protocol}`;
}

export function hasOwnPorts({ hostConfig: { NetworkMode } }: Definition): boolean {
  return NetworkMode !== "host" && NetworkMode !== "none";
}

export function exposedPortsOf({ config }: Definition): readonly ExposedPort[] {
  return Object.keys(config.ExposedPorts ?? {}).flatMap((key) => parseKey(key) ?? []);
}

/** The ports to reserve before a start. Throws 400 for an invalid binding, so create calls it too. */
export function portsOf(definition: Definition): readonly PublishedPort[] {
  const { PortBindings, PublishAllPorts } = definition.hostConfig;
  const bound = Object.entries(PortBindings ?? {}).flatMap(([key, bindings]) => {
    const port = parseKey(key);
    if (port === undefined) throw invalid(`invalid port specification: "${key}"`);
    // An empty list asks for any port, and null for none.
    const all = bindings?.length === 0 ? [{ HostIp: "", HostPort: "" }] : (bindings ?? []);
    return all.map(({ HostIp, HostPort }) => requestOf(port, HostIp ?? "", HostPort ?? ""));
  });
  const keys = new Set(bound.map(keyOf));
  const others = PublishAllPorts ? exposedPortsOf(definition).filter((port) => !keys.has(keyOf(port))) : [];
  return hasOwnPorts(definition) ? [...bound, ...others.map((port) => requestOf(port, "", ""))] : [];
}

function requestOf({ containerPort, protocol }: ExposedPort, address: string, ports: string): PublishedPort {
  if (protocol !== "tcp" && protocol !== "udp")
    throw invalid(`Publishing ${containerPort}/${protocol} is not supported: use tcp or udp`);
  const range = parsePortRange(ports.trim() || "0");
  if (range === undefined) throw invalid(`invalid port specification: "${ports}"`);
  const hostIp = address.trim().toLowerCase();
  if (hostIp !== "" && isIP(hostIp) === 0) throw invalid(`invalid HostIp: "${address}" is not an IP address`);
  const last = range.begin > 0 && range.end > range.begin ? { lastHostPort: range.end } : {};
  return { containerPort, protocol, hostIp, hostPort: range.begin, ...last };
}
