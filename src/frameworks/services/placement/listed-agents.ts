// Converts the masters' list of agents to what spreading needs to know.
import type { ListedAgent } from "../../runtime/master-queries.ts";
import type { KnownAgent } from "../core/spread/known-agents.ts";

/** Omits the agents that are disconnected or deactivated. */
export function knownAgentsOf(listed: readonly ListedAgent[]): readonly KnownAgent[] {
  return listed.filter(({ active }) => active).map(knownAgentOf);
}

function knownAgentOf(agent: ListedAgent): KnownAgent {
  const { id, hostname, attributes, resources, used_resources: used = {}, domain } = agent;
  const { region, zone } = domain?.fault_domain ?? {};
  const free = (name: "cpus" | "mem") => Math.round(((resources[name] ?? 0) - (used[name] ?? 0)) * 1_000);
  return {
    place: {
      agentId: id,
      host: hostname,
      attributes: Object.entries(attributes).map(([name, value]) => ({ name, text: String(value) })),
      ...(region === undefined ? {} : { region: region.name }),
      ...(zone === undefined ? {} : { zone: zone.name }),
      volumes: [],
    },
    room: { cpus: free("cpus"), mem: free("mem"), ports: Number.POSITIVE_INFINITY },
    hasGpus: (resources.gpus ?? 0) > 0,
  };
}
