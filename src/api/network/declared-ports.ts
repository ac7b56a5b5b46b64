// Parses the ports and backends that a client declares for a virtual address.

import type { VirtualPort } from "../../contract/cluster-network.ts";
import { DECLARED_BACKENDS_MAX } from "../../contract/limits.ts";
import { list, required } from "../../contract/schema/combinators.ts";
import {
  anyValue,
  converted,
  explained,
  numeric,
  readRequest,
  shape,
  where,
} from "../../contract/schema/requests.ts";
import { ipVersionOf } from "../../kernel/address.ts";

const SHAPE =
  '"ports" must be a list such as [{"protocol": "tcp", "port": 80, "backends": [{"address": "10.240.0.2", "port": 8080}]}]';

const PORT = where(numeric, (port) => Number.isInteger(port) && port > 0 && port <= 65_535);
const PROTOCOL = converted(anyValue, (value) =>
  (["tcp", "udp"] as const).find((each) => each === `${value ?? "tcp"}`.trim().toLowerCase()),
);
const ADDRESS = where(
  converted(anyValue, (value) => `${value}`.trim()),
  (address) => ipVersionOf(address) === 4,
);
const BACKENDS = converted(
  list(shape<VirtualPort["backends"][number]>({ address: required(ADDRESS), port: required(PORT) })),
  (backends) => sorted(new Map(backends.map((each) => [`${each.address} ${each.port}`, each]))),
);
const PORTS = explained(
  list(
    shape<VirtualPort>({ protocol: required(PROTOCOL), port: required(PORT), backends: required(BACKENDS) }),
  ),
  SHAPE,
);

/** Returns the ports in a canonical order, or an error message. */
export function parseDeclaredPorts(value: unknown): readonly VirtualPort[] | string {
  const given = readRequest(PORTS, value);
  if (!given.ok) return given.error;
  const ports = new Map<string, VirtualPort>();
  let count = 0;
  for (const port of given.value) {
    const key = `${port.port}/${port.protocol}`;
    if (ports.has(key)) return `"ports" has the port ${key} twice`;
    ports.set(key, port);
    count += Math.max(1, port.backends.length);
  }
  return count <= DECLARED_BACKENDS_MAX
    ? sorted(ports)
    : `The ports have more than ${DECLARED_BACKENDS_MAX} backends together (DECLARED_BACKENDS_MAX)`;
}

function sorted<Value>(map: ReadonlyMap<string, Value>): readonly Value[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
}
