// Parses the ports and backends that a client declares for a virtual address.
import type { VirtualPort } from "../../contract/cluster-network.ts";
import { DECLARED_BACKENDS_MAX } from "../../contract/limits.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { isObject } from "../../kernel/is-object.ts";

const SHAPE =
  '"ports" must be a list such as [{"protocol": "tcp", "port": 80, "backends": [{"address": "10.240.0.2", "port": 8080}]}]';

/** Returns the ports in a canonical order, or an error message. */
export function parseDeclaredPorts(value: unknown): readonly VirtualPort[] | string {
  if (!Array.isArray(value)) return SHAPE;
  const ports = new Map<string, VirtualPort>();
  let count = 0;
  for (const port of value.map(parsePort)) {
    if (port === null) return SHAPE;
    const key = `${port.port}/${port.protocol}`;
    if (ports.has(key)) return `"ports" has the port ${key} twice`;
    ports.set(key, port);
    count += Math.max(1, port.backends.length);
  }
  return count <= DECLARED_BACKENDS_MAX
    ? sorted(ports)
    : `The ports have more than ${DECLARED_BACKENDS_MAX} backends together (DECLARED_BACKENDS_MAX)`;
}

function parsePort(value: unknown): VirtualPort | null {
  if (!isObject(value) || !Array.isArray(value.backends)) return null;
  const protocol = `${value.protocol ?? "tcp"}`.trim().toLowerCase();
  const port = portOf(value.port);
  if (port === null || (protocol !== "tcp" && protocol !== "udp")) return null;
  const backends = new Map<string, VirtualPort["backends"][number]>();
  for (const backend of value.backends) {
    if (!isObject(backend)) return null;
    const [address, target] = [`${backend.address}`.trim(), portOf(backend.port)];
    if (target === null || ipVersionOf(address) !== 4) return null;
    backends.set(`${address} ${target}`, { address, port: target });
  }
  return { protocol, port, backends: sorted(backends) };
}

function portOf(value: unknown): number | null {
  const port = typeof value === "string" ? Number(value) : value;
  return typeof port === "number" && Number.isInteger(port) && port > 0 && port <= 65_535 ? port : null;
}

function sorted<Value>(map: ReadonlyMap<string, Value>): readonly Value[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
}
