// Normalizes the ports and backends that a client declares for a virtual address.

import type { VirtualPort } from "../../contract/cluster-network.ts";
import { DECLARED_BACKENDS_MAX } from "../../contract/limits.ts";

/** Returns the ports in a canonical order, or an error message. */
export function parseDeclaredPorts(given: readonly VirtualPort[]): readonly VirtualPort[] | string {
  const ports = new Map<string, VirtualPort>();
  let count = 0;
  for (const port of given) {
    const key = `${port.port}/${port.protocol}`;
    if (ports.has(key)) return `"ports" has the port ${key} twice`;
    const backends = sorted(new Map(port.backends.map((each) => [`${each.address} ${each.port}`, each])));
    ports.set(key, { ...port, backends });
    count += Math.max(1, backends.length);
  }
  return count <= DECLARED_BACKENDS_MAX
    ? sorted(ports)
    : `The ports have more than ${DECLARED_BACKENDS_MAX} backends together (DECLARED_BACKENDS_MAX)`;
}

function sorted<Value>(map: ReadonlyMap<string, Value>): readonly Value[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
}
