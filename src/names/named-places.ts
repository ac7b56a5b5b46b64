// The DNS records of masters, agents and frameworks.
import { serviceLabel } from "./labels.ts";
import { addressRecords, joined, type Named, type ServiceRecord, type ZoneRecord } from "./records.ts";
import { AGENTS, shelfNamed } from "./shelves.ts";

/** @param addresses returns the current addresses */
export function namedAgent(port: number, addresses: () => readonly string[]): Named {
  return {
    shelves: [AGENTS],
    records: () => [...addressRecords(AGENTS, addresses()), ...services(AGENTS, AGENTS, port, ["tcp"])],
  };
}

/** @param labels the framework's DNS name; not empty */
export function namedFramework(
  labels: string,
  port: number | null,
  addresses: () => readonly string[],
): Named {
  const [first = "", ...rest] = labels.split(".");
  return {
    shelves: [shelfNamed(first, rest.join(".")), shelfNamed("framework", labels)],
    records: () => {
      const found = addressRecords(labels, addresses());
      if (port === null || found.length === 0) return found;
      const name = joined("_framework", "_tcp", labels);
      return [...found, { type: "SRV", name, target: labels, port }];
    },
  };
}

/** @param number the master's 0-based position */
export function namedMaster(
  { number, port, leads }: { readonly number: number; readonly port: number; readonly leads: boolean },
  addresses: () => readonly string[],
): Named {
  const own = `master${number}`;
  const names = leads ? ["leader", "master"] : ["master"];
  return {
    shelves: [own, ...names],
    records: (): readonly ZoneRecord[] => [
      ...[own, ...names].flatMap((name) => addressRecords(name, addresses())),
      ...names.flatMap((name) => services(name, name === "leader" ? name : own, port, ["tcp", "udp"])),
    ],
  };
}

function services(
  name: string,
  target: string,
  port: number,
  protocols: readonly string[],
): readonly ServiceRecord[] {
  return protocols.map((protocol) => ({
    type: "SRV",
    name: joined(serviceLabel(name), `_${protocol}`),
    target,
    port,
  }));
}
