// A cache of the masters' list of agents.
import { FORMER_IDS_ATTRIBUTE, parseFormerIds } from "../../../kernel/agents/former-ids.ts";
import type { Clock } from "../../../kernel/ports.ts";
import type { ListedAgent } from "../../runtime/master-queries.ts";
import type { Home } from "../core/model.ts";
import type { AgentSummary, Agents } from "../engine.ts";
import { AGENTS_CACHE_MS } from "./limits.ts";

export function cachedAgents(fetch: () => Promise<readonly ListedAgent[]>, clock: Clock): Agents {
  let cached: { readonly until: number; readonly agents: Promise<readonly AgentSummary[]> } | undefined;
  const refresh = (): Promise<readonly AgentSummary[]> => {
    const agents = fetch().then((listed) => listed.map(summaryOf));
    cached = { until: clock.monotonicMs() + AGENTS_CACHE_MS, agents };
    return agents;
  };
  const list = () => (cached !== undefined && clock.monotonicMs() < cached.until ? cached.agents : refresh());
  return {
    list,
    async find(id) {
      const isWanted = (agent: AgentSummary): boolean => agent.id === id;
      return (await list()).find(isWanted) ?? (await refresh()).find(isWanted);
    },
  };
}

/** By former id. */
export function successorsIn(listed: readonly ListedAgent[]): ReadonlyMap<string, Home> {
  return new Map(
    listed
      .map(summaryOf)
      .flatMap(({ id: agentId, hostname, address, attributes }) =>
        parseFormerIds(attributes[FORMER_IDS_ATTRIBUTE]).map(
          (id) => [id, { agentId, hostname, address }] as const,
        ),
      ),
  );
}

function summaryOf({ id, hostname, pid, active, resources, attributes }: ListedAgent): AgentSummary {
  return {
    id,
    hostname,
    address: pid.slice(pid.indexOf("@") + 1),
    isActive: active,
    cpus: resources.cpus ?? 0,
    memoryMb: resources.mem ?? 0,
    attributes: Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, String(value)])),
  };
}
