// The attributes that tell a framework which networks the agent of an offer can join.

import type { AgentId } from "../../kernel/ids.ts";
import { prefixOf } from "../../kernel/namespaced-names.ts";
import {
  CLUSTER_NETWORK,
  LOCAL_NETWORKS_ATTRIBUTE,
  NETWORK_ATTRIBUTE,
  UNAVAILABLE_NETWORKS_ATTRIBUTE,
} from "../../kernel/network-names.ts";
import type { TextAttribute } from "../../placement/attributes.ts";
import { OFFERED_NETWORK_NAMES_MAX } from "./limits.ts";
import { hasJoined, type NetworkState } from "./model.ts";

/** @param namespace of the offer's role; other namespaces' networks are not named */
export function networkAttributesOf(
  state: NetworkState,
  agentId: AgentId,
  namespace = "",
): readonly TextAttribute[] {
  const { agents, networks } = state;
  const local = agents.get(agentId)?.localNetworks;
  if (local === undefined) {
    if (networks.size === 0 || networks.size > OFFERED_NETWORK_NAMES_MAX) return [];
    const names = [...networks.keys()].filter((name) => ["", namespace].includes(prefixOf(name)));
    return [
      { name: UNAVAILABLE_NETWORKS_ATTRIBUTE, text: names.map((name) => name.split("/").at(-1)).join() },
    ];
  }
  const isAmbiguous = networks.size > 0 || local.includes(CLUSTER_NETWORK);
  return [
    ...(hasJoined(state, agentId) ? [{ name: NETWORK_ATTRIBUTE, text: CLUSTER_NETWORK }] : []),
    ...(isAmbiguous ? [{ name: LOCAL_NETWORKS_ATTRIBUTE, text: local.join() }] : []),
  ];
}
