// The security groups of the Heat template. A project has 100 rules by default, so adjacent ports share a rule.

import { DEFAULT_AGENT_PORTS } from "../../contract/host-ports.ts";
import {
  PUBLISHED_PORTS_DEFAULT,
  publishablePorts,
} from "../../frameworks/shared/definitions/published-ports.ts";
import { DEFAULT_PORTS, ipVersionOf } from "../../kernel/address.ts";
import { WEB_PORTS } from "../../placement/resources/ports.ts";
import { mergeRanges, type Ranges } from "../../placement/resources/ranges.ts";
import type { ClusterPlan } from "./machines.ts";

export const param = (name: string) => ({ get_param: name });
export const resource = (name: string) => ({ get_resource: name });

/** Docker cannot publish these ports, and their daemons use only the other protocol. */
const UDP_ONLY = { system: [123, 161, 323, 546], tunnels: [4789, 7453] };
const TCP_ONLY = { system: [179], dnsApi: 8123, kubelet: 10_250 };

const rangesOf = (ports: readonly number[]): Ranges => ports.map((port) => ({ begin: port, end: port }));

function allow(from: object, protocol: string, min: number | object, max = min): object {
  return { ...from, protocol, port_range_min: min, port_range_max: max };
}

function allowAll(from: object, protocol: string, ranges: Ranges): readonly object[] {
  return mergeRanges(ranges).map(({ begin, end }) => allow(from, protocol, begin, end));
}

/** Clients reach the APIs, tasks and published ports. Only masters reach the Raft port. */
export function securityGroups({
  masters,
  agents,
  servicesPort = DEFAULT_PORTS.services,
}: ClusterPlan): object {
  const ethertype = masters.some(({ address }) => ipVersionOf(address.host) === 6) ? "IPv6" : "IPv4";
  const clients = { ethertype, remote_ip_prefix: param("client_cidr") };
  const web = { ethertype, remote_ip_prefix: param("web_cidr") };
  // Without a group ID, the rule refers to its own group.
  const sameGroup = { ethertype, remote_mode: "remote_group_id" };
  const cluster = { ...sameGroup, remote_group_id: resource("cluster_group") };

  const masterPorts = masters.map(({ address }) => address.port);
  const raftPorts = masterPorts.map((port) => port + DEFAULT_PORTS.raft - DEFAULT_PORTS.api);
  const agentPorts = [DEFAULT_PORTS.agent, ...agents.map(({ address }) => address.port)];
  const apiPorts = [...masterPorts, servicesPort, DEFAULT_PORTS.docker];
  // The machines that serve Docker's API open its published ports.
  const published = publishablePorts(PUBLISHED_PORTS_DEFAULT, [...apiPorts, ...raftPorts, ...agentPorts]);
  const both = [...published, DEFAULT_AGENT_PORTS, ...rangesOf([53, ...apiPorts])];
  const internal = [...agentPorts, TCP_ONLY.dnsApi, TCP_ONLY.kubelet];
  const tcp = [...both, ...rangesOf([...UDP_ONLY.system, ...UDP_ONLY.tunnels])];
  const udp = [...both, ...rangesOf([...TCP_ONLY.system, ...raftPorts, ...internal])];

  const group = (rules: readonly object[]) => ({ type: "OS::Neutron::SecurityGroup", properties: { rules } });
  return {
    cluster_group: group([allow(clients, "tcp", 22)]),
    master_group: group([
      ...allowAll(sameGroup, "tcp", rangesOf(raftPorts)),
      ...allowAll(clients, "tcp", tcp),
      ...allowAll(clients, "udp", udp),
      ...allowAll(cluster, "tcp", [...tcp, ...rangesOf(internal)]),
      ...allowAll(cluster, "udp", [...udp, ...rangesOf(UDP_ONLY.tunnels)]),
    ]),
    agent_group: group([
      // All protocols and ports, which includes the cluster network's VXLAN port.
      cluster,
      ...allowAll(clients, "tcp", rangesOf([...agentPorts, ...WEB_PORTS])),
      ...["tcp", "udp"].flatMap((protocol) => [
        ...allowAll(clients, protocol, [DEFAULT_AGENT_PORTS]),
        allow(clients, protocol, param("node_port_min"), param("node_port_max")),
      ]),
      ...WEB_PORTS.map((port) => ({ if: ["has_web_cidr", allow(web, "tcp", port)] })),
    ]),
  };
}
