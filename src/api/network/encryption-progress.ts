// Compares the agents' latest reports with the current stage of the cluster network's encryption.
import type { AgentNetworkStatus } from "../../contract/cluster-network.ts";
import type { ClusterState } from "../../state/model.ts";
import { encryptionOf, takesPart, whyCannotEncrypt } from "../../state/network/encryption.ts";
import { AGENTS_NAMED_MAX } from "../../state/network/limits.ts";
import type { NetworkAgent } from "../../state/network/model.ts";
import type { AgentLinks } from "./agent-links.ts";

/** Yields each agent that takes part, and what it has yet to do or null. Takes time linear in the number of agents. */
export function* encryptionProgress(
  state: ClusterState,
  links: Pick<AgentLinks, "all">,
): Generator<readonly [NetworkAgent, string | null]> {
  const agents = [...state.network.agents.values()].filter((agent) => takesPart(state, agent));
  const addresses = new Map(agents.map(({ subnet, address }) => [subnet, address]));
  for (const agent of agents)
    yield [agent, pendingStep(state, agent, links.all.get(agent.id)?.status, addresses)];
}

export function isStageConfirmed(state: ClusterState, links: Pick<AgentLinks, "all">): boolean {
  for (const [, pending] of encryptionProgress(state, links)) if (pending !== null) return false;
  return true;
}

/** A fault holds up only the way to `on`, so that an operator can always go back. */
function pendingStep(
  state: ClusterState,
  agent: NetworkAgent,
  status: AgentNetworkStatus | undefined,
  addresses: ReadonlyMap<string, string>,
): string | null {
  const { target, stage, revision } = encryptionOf(state);
  const inability = whyCannotEncrypt(agent);
  if (inability !== null) return target === "on" ? `it cannot encrypt: ${inability}` : null;
  if (status === undefined) return "it is not connected";
  if (target === "on" && agent.problem !== null) return agent.problem;
  if ((status.encryption?.applied?.revision ?? 0) !== revision)
    return `it has not confirmed the stage ${stage}`;
  if (target === "off") return null;
  const unreached = (status.encryption?.unreached ?? []).flatMap((subnet) => addresses.get(subnet) ?? []);
  return unreached.length === 0
    ? null
    : `it has had no WireGuard handshake with ${unreached.slice(0, AGENTS_NAMED_MAX).join(", ")}`;
}
