// Tells from the attributes of an offer which networks a task can join on that agent.

import {
  CLUSTER_NETWORK,
  LOCAL_NETWORKS_ATTRIBUTE,
  NETWORK_ATTRIBUTE,
  UNAVAILABLE_NETWORKS_ATTRIBUTE,
} from "../kernel/network-names.ts";

type Attributes = readonly { readonly name: string; readonly text: string }[];

/** Whether the name means the cluster network or a named network on this agent, and the agent can join it. */
export function isOnClusterNetwork(network: string, attributes: Attributes): boolean {
  return needsClusterNetwork(network, attributes) && hasClusterNetwork(attributes);
}

/** False if the name means the cluster network or a named network, and the agent cannot join it. */
export function canJoinNetwork(network: string, attributes: Attributes): boolean {
  return !needsClusterNetwork(network, attributes) || hasClusterNetwork(attributes);
}

export function noAgentCanJoin(network: string): string {
  return `no agent can join the network ${network}; tepui network ls shows why`;
}

/** They need no support from the agent's configuration. */
const BUILT_IN: ReadonlySet<string> = new Set(["host", "none", "bridge"]);

function needsClusterNetwork(network: string, attributes: Attributes): boolean {
  const listOf = (attribute: string) => attributes.find(({ name }) => name === attribute)?.text.split(",");
  const local = listOf(LOCAL_NETWORKS_ATTRIBUTE);
  if (local !== undefined) return !BUILT_IN.has(network) && !local.includes(network);
  return network === CLUSTER_NETWORK || listOf(UNAVAILABLE_NETWORKS_ATTRIBUTE)?.includes(network) === true;
}

function hasClusterNetwork(attributes: Attributes): boolean {
  return attributes.some(({ name, text }) => name === NETWORK_ATTRIBUTE && text === CLUSTER_NETWORK);
}
