// The DNS records of masters, agents and frameworks.

import { AGENT_LABEL, bucketName } from "./buckets.ts";
import { serviceLabel } from "./labels.ts";
import {
  addressRecords,
  joinLabels,
  type RecordSource,
  type ServiceRecord,
  type ZoneRecord,
} from "./records.ts";

/** @param addresses returns the current addresses */
export function agentRecords(port: number, addresses: () => readonly string[]): RecordSource {
  return {
    buckets: [AGENT_LABEL],
    records: () => [
      ...addressRecords(AGENT_LABEL, addresses()),
      ...srvRecords(AGENT_LABEL, AGENT_LABEL, port, ["tcp"]),
    ],
  };
}

/** @param labels the framework's DNS name; not empty */
export function frameworkRecords(
  labels: string,
  port: number | null,
  addresses: () => readonly string[],
): RecordSource {
  const [first = "", ...rest] = labels.split(".");
  return {
    buckets: [bucketName(first, rest.join(".")), bucketName("framework", labels)],
    records: () => {
      const found = addressRecords(labels, addresses());
      if (port === null || found.length === 0) return found;
      const name = joinLabels("_framework", "_tcp", labels);
      return [...found, { type: "SRV", name, target: labels, port }];
    },
  };
}

/** @param number the master's 0-based position */
export function masterRecords(
  { number, port, isLeader }: { readonly number: number; readonly port: number; readonly isLeader: boolean },
  addresses: () => readonly string[],
): RecordSource {
  const numberedName = `master${number}`;
  const names = isLeader ? ["leader", "master"] : ["master"];
  return {
    buckets: [numberedName, ...names],
    records: (): readonly ZoneRecord[] => [
      ...[numberedName, ...names].flatMap((name) => addressRecords(name, addresses())),
      ...names.flatMap((name) =>
        srvRecords(name, name === "leader" ? name : numberedName, port, ["tcp", "udp"]),
      ),
    ],
  };
}

function srvRecords(
  name: string,
  target: string,
  port: number,
  protocols: readonly string[],
): readonly ServiceRecord[] {
  return protocols.map((protocol) => ({
    type: "SRV",
    name: joinLabels(serviceLabel(name), `_${protocol}`),
    target,
    port,
  }));
}
