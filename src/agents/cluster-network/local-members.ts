// Relates a container's NetworkInfos to its single interface on the cluster network.

import { join } from "node:path";
import { CLUSTER_NETWORK } from "../../contract/cluster-network.ts";
import type { NetworkRequest } from "../../contract/container-options/network-types.ts";
import type { NetworkInfo } from "../../contract/types.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { type NetworkRecord, readRecord, recordedOwners } from "../networks/records.ts";
import { addressesIn } from "../networks/results.ts";
import { CNI_NETWORK } from "./layout.ts";
import type { NetworkTable } from "./table.ts";

type LocalMembership = readonly [
  address: string,
  infos: readonly NetworkInfo[],
  scope: TaskScope | undefined,
];

/** The request for the interface that all these networks share. It has the ports and labels of all of them. */
export function mergeRequests(first: NetworkRequest, all: readonly NetworkRequest[]): NetworkRequest {
  const infos = all.map(({ info }) => info);
  const info = {
    ...first.info,
    port_mappings: infos.flatMap(({ port_mappings = [] }) => port_mappings),
    labels: { labels: infos.flatMap(({ labels }) => labels?.labels ?? []) },
  };
  return { ...first, info };
}

/** Empty unless the container is completely set up and on the cluster network. */
export function membershipsOf(record: NetworkRecord | null): readonly LocalMembership[] {
  if (record?.delegated != null) {
    const { addresses, nameServer } = record.delegated;
    return [...addresses, nameServer].map((address) => [address, [{ name: CLUSTER_NETWORK }], record.scope]);
  }
  const attachment = record?.attachments.find(({ network }) => network === CNI_NETWORK);
  const address = addressesIn(attachment?.result)[0]?.ip_address;
  if (address === undefined || record?.joined === undefined) return [];
  const infos = record.joined.networks.filter((info) => info.ip_addresses?.[0]?.ip_address === address);
  return [[address, infos, record.scope]];
}

/** Adds the containers of an earlier agent process to the table. */
export async function loadLocalMembers(table: NetworkTable, networksDir: string): Promise<void> {
  const owners = await recordedOwners(networksDir);
  const records = await Promise.all(
    owners.map((owner) => readRecord(join(networksDir, owner)).catch(() => null)),
  );
  for (const [i, owner] of owners.entries())
    for (const [address, infos, scope] of membershipsOf(records[i] ?? null))
      table.setLocal(address, infos, scope, owner);
}
