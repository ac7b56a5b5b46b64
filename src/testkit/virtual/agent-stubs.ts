// Stubs for agents whose tasks use no downloads, container networks or probes.
import type { AgentOptions } from "../../agents/agent-types.ts";

const unsupported = () => Promise.reject(new Error("not supported by this simulated agent"));

export const agentStubs: Pick<AgentOptions, "fetcher" | "networks" | "probes"> = {
  fetcher: { fetch: async () => undefined },
  networks: {
    join: unsupported,
    find: async () => null,
    leave: async () => undefined,
    owners: async () => [],
  },
  probes: { probe: unsupported, probeInNamespace: unsupported },
};
