// A node's part of the cluster network. The agent reserves the pods' addresses and writes the CNI configuration; the node
// adds what Kubernetes' Services need.
import { execFile } from "node:child_process";
import { getServers } from "node:dns";
import { promisify } from "node:util";
import {
  DELEGATED_NETWORK_VARIABLE,
  type DelegatedNetwork,
} from "../../../contract/container-options/delegated-network.ts";
import { keepRepaired, SERVICE_TABLE } from "./commands.ts";
import { removeGuard } from "./policy/guard.ts";
import { POLICY_TABLE } from "./policy/ruleset.ts";

export const CLUSTER_DOMAIN = "cluster.local";

const PROXY_TABLE = "ip kube-proxy";
/** Marks the route, so that the cleanup removes no other. */
const ROUTE_METRIC = "7453";

const run = promisify(execFile);

/** @throws Error if the agent has reserved no addresses for this executor */
export function delegatedNetwork(
  environment: Readonly<Record<string, string | undefined>>,
): DelegatedNetwork {
  const text = environment[DELEGATED_NETWORK_VARIABLE];
  if (text === undefined)
    throw new Error("the agent is too old to put pods on the cluster network: upgrade it");
  return JSON.parse(text);
}

/**
 * Routes the cluster IPs on a host without a default route, and closes them and CoreDNS to all but the node's pods and the
 * host. kube-proxy translates a cluster IP for any client, and the cluster network would take it for a published port.
 * @param restartProxy kube-proxy writes only changes, so it does not notice that its table is gone or was replaced by an old copy
 */
export async function setUpServiceRange(
  network: DelegatedNetwork,
  serviceRange: string,
  restartProxy: () => void,
): Promise<void> {
  await applyServiceRange(network, serviceRange);
  keepRepaired((deletedTable) => {
    void applyServiceRange(network, serviceRange).catch(() => undefined);
    if (deletedTable === PROXY_TABLE) restartProxy();
  });
}

async function applyServiceRange(network: DelegatedNetwork, serviceRange: string): Promise<void> {
  const { hostAddress, addresses, device } = network;
  // Two rules, because a new set with a range matches nothing for a moment.
  const drop = (to: string) => `ip daddr ${to} iifname != "lo" ip saddr != { ${addresses.join(", ")} } drop;`;
  const chain = `chain isolate { type filter hook prerouting priority -150; ${drop(serviceRange)} ${drop(hostAddress)} }`;
  await run("nft", [`${deleteTable(SERVICE_TABLE)} table ${SERVICE_TABLE} { ${chain}; }`]);
  await run("ip", ["route", "replace", serviceRange, "dev", device, "metric", ROUTE_METRIC]);
}

/** For the cleanup step, which also removes the rules of NetworkPolicies. Idempotent. The agent removes the pods' leases and port mappings. */
export async function removeServiceRange(): Promise<void> {
  await run("nft", [SERVICE_TABLE, POLICY_TABLE].map(deleteTable));
  await run("ip", ["route", "flush", "metric", ROUTE_METRIC]);
  await removeGuard();
}

/** Adding the table first lets the deletion succeed if it does not exist. */
function deleteTable(table: string): string {
  return `add table ${table}; delete table ${table};`;
}

/**
 * The configuration of the node's CoreDNS, which listens on `hostAddress`. The host's name servers resolve external names
 * while the agent is down.
 */
export function corefile({ hostAddress, nameServer }: DelegatedNetwork, kubeconfig: string): string {
  return `.:53 {
  bind ${hostAddress}
  errors
  kubernetes ${CLUSTER_DOMAIN} in-addr.arpa {
    kubeconfig ${kubeconfig}
    pods insecure
    fallthrough in-addr.arpa
  }
  forward . ${[nameServer, ...getServers()].join(" ")} {
    policy sequential
  }
}
`;
}
