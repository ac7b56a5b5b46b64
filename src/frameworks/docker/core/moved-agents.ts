// Follows agents to their new addresses and ids, so that logs, exec and published ports still reach their containers.
import { type Address, formatAddress } from "../../../kernel/address.ts";
import type { Home } from "./model.ts";
import { type Step, save } from "./step.ts";

export function updateAgentAddresses(step: Step, addresses: ReadonlyMap<string, Address>): void {
  for (const container of [...step.state.containers.all()]) {
    const { home, runs } = container;
    const current = home && addresses.get(home.agentId);
    if (home === undefined || current === undefined) continue;
    const address = formatAddress(current);
    const isOutdated = (run: (typeof runs)[number]) =>
      run.agentId === home.agentId && run.agentAddress !== address;
    if (address === home.address && !runs.some(isOutdated)) continue;
    save(step, container, {
      home: { ...home, address },
      runs: runs.map((run) => (isOutdated(run) ? { ...run, agentAddress: address } : run)),
    });
  }
}

/** @param successors by the former id of an agent, what its work directory is registered as now */
export function followSuccessors(step: Step, successors: ReadonlyMap<string, Home>): void {
  const follow = (agentId: string) => successors.get(agentId)?.agentId ?? agentId;
  for (const container of [...step.state.containers.all()]) {
    const { home, layerAgentId, definition } = container;
    const { agentIds } = definition;
    if (![home?.agentId ?? "", ...(agentIds ?? [])].some((id) => successors.has(id))) continue;
    save(step, container, {
      home: home && (successors.get(home.agentId) ?? home),
      layerAgentId: layerAgentId && follow(layerAgentId),
      definition: { ...definition, ...(agentIds && { agentIds: agentIds.map(follow) }) },
    });
  }
}
