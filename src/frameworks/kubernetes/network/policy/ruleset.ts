// The nftables table that enforces NetworkPolicies for a node's pods. The host routes all their packets, and the filter
// hooks see them after DNAT, so a connection through a Service is checked against the pod that it reaches.
// Pods are identified by their link, whose name is random. A pod therefore never inherits the rules of an earlier one
// with its address, and a saved copy of the table drops no packet of a later container.
import type { DelegatedNetwork } from "../../../../contract/container-options/delegated-network.ts";
import { matchesLabels } from "../../client/label-selectors.ts";
import { POLICY_MARK } from "./guard.ts";
import { inSet, matchesOf, type Peers } from "./matches.ts";
import type { Direction, Endpoint, NetworkPolicy } from "./objects.ts";

export const POLICY_TABLE = "ip tepui-kubernetes-policy";

export interface LocalEndpoint extends Endpoint {
  /** The host's end of the pod's veth pair. */
  readonly device: string;
}

export interface PolicyState extends Peers {
  readonly policies: readonly NetworkPolicy[];
  /** The node's pods whose policies are known. The host forwards nothing from or to its other pods. */
  readonly local: readonly LocalEndpoint[];
}

type Addresses = Pick<DelegatedNetwork, "addresses" | "range" | "device">;

/** One transaction. It flushes the table instead of deleting it, so that the hooks stay registered. */
export function policyRuleset(network: Addresses, state: PolicyState): string {
  const chains = [
    chain("permit", permit(network, state.local), "prerouting priority 100"),
    ...directionChains("Ingress", state),
    ...directionChains("Egress", state),
    // `accept` ends only one base chain. There is none for the host's own packets, such as the kubelet's probes.
    chain("forward_ingress", ["goto ingress"], "forward priority -20"),
    chain("forward_egress", ["goto egress"], "forward priority -20"),
    chain("input_egress", ["goto egress"], "input priority -20"),
  ];
  return `add table ${POLICY_TABLE}\nflush table ${POLICY_TABLE}\ntable ${POLICY_TABLE} {\n${chains.join("\n")}\n}\n`;
}

/** Marks the packets that the routing rules let through (see guard.ts). */
function permit(
  { addresses, range, device: tunnel }: Addresses,
  local: readonly LocalEndpoint[],
): readonly string[] {
  const devices = local.map(({ device }) => `"${device}"`);
  const skipUnknown = (field: string, device: string) =>
    [...inSet(`ip ${field}`, addresses), ...inSet(`${device} !=`, devices), "accept"].join(" ");
  const mark = `meta mark set meta mark | ${POLICY_MARK}`;
  return [
    skipUnknown("saddr", "iifname"),
    // An address that no pod has is routed to the tunnel. The agent's table then resets its old connections.
    [
      ...inSet("ip daddr", addresses),
      `tcp flags & (syn | ack) == ack fib daddr oifname "${tunnel}"`,
      mark,
    ].join(" "),
    skipUnknown("daddr", "fib daddr oifname"),
    ...["saddr", "daddr"].map((field) => `ip ${field} ${range} ${mark}`),
  ];
}

/** A chain for each policy, one for each isolated pod, and one that finds the pod. */
function directionChains(direction: Direction, state: PolicyState): readonly string[] {
  const name = direction.toLowerCase();
  const [deviceField, peerField] = direction === "Ingress" ? ["oifname", "saddr"] : ["iifname", "daddr"];
  const policies = state.policies
    .filter(({ spec }) => spec.policyTypes.includes(direction))
    .map((policy) => ({ policy, pods: state.local.filter((pod) => appliesTo(policy, pod)) }))
    .filter(({ pods }) => pods.length > 0)
    .map((each, i) => ({ ...each, chainName: `${name}_policy_${i}` }));
  const isolated = [...new Set(policies.flatMap(({ pods }) => pods))];
  const verdicts = isolated.map(({ device }, i) => `"${device}" : goto ${name}_pod_${i}`);
  return [
    ...policies.map(({ policy, pods, chainName }) =>
      chain(
        chainName,
        matchesOf(policy, direction, pods, state).map((match) => `${match} accept`),
      ),
    ),
    ...isolated.map((pod, i) =>
      chain(`${name}_pod_${i}`, [
        // Every packet of the client is checked, so that a new policy also ends the connections that are open.
        "ct direction reply accept",
        "ct state related accept",
        // A pod always reaches itself, also through a Service.
        `ip ${peerField} ${pod.address} accept`,
        ...policies.filter(({ pods }) => pods.includes(pod)).map(({ chainName }) => `jump ${chainName}`),
        "drop",
      ]),
    ),
    chain(name, inSet(`${deviceField} vmap`, verdicts)),
  ];
}

function appliesTo({ metadata, spec }: NetworkPolicy, { namespace, labels }: Endpoint): boolean {
  return metadata.namespace === namespace && matchesLabels(spec.podSelector, labels);
}

function chain(name: string, rules: readonly string[], hook?: string): string {
  const type = hook === undefined ? [] : [`type filter hook ${hook}`];
  return [`chain ${name} {`, ...type, ...rules, "}"].join("\n");
}
