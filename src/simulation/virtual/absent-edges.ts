// Stubs for agents whose tasks use no downloads, container networks or probes.
import type { AgentOptions } from "../../agents/agent-types.ts";

const none = () => Promise.reject(new Error("not supported by this simulated agent"));

export const absentEdges: Pick<AgentOptions, "fetcher" | "networks" | "probes"> = {
  fetcher: { fetch: async () => undefined },
  networks: { join: none, find: async () => null, leave: async () => undefined, owners: async () => [] },
  probes: { ask: none, askInside: none },
};
