// Fakes for an agent's fetcher, container networks and probes: downloads succeed, networks assign addresses, and every
// task is healthy.
import type { AgentOptions } from "../../agents/agent-types.ts";
import type { JoinedNetwork, NetworkSpec } from "../../contract/container-options/network-types.ts";
import type { ContainerId } from "../../kernel/ids.ts";

const HTTP_OK = 200;

/** @param number the agent's index, which selects its address range */
export function createAgentFakes(number: number): Pick<AgentOptions, "fetcher" | "networks" | "probes"> {
  const joined = new Map<ContainerId, JoinedNetwork>();
  let addresses = 0;
  const join = (owner: ContainerId, { networks, hostname = owner }: NetworkSpec): JoinedNetwork => ({
    namespace: `/run/netns/${owner}`,
    hostname,
    files: [],
    networks: networks.map(({ info, name }) => {
      const ip_address = `10.${64 + (number >> 8)}.${number & 255}.${(addresses++ % 250) + 2}`;
      return { ...info, name, ip_addresses: [{ protocol: "IPv4", ip_address }] };
    }),
  });
  return {
    fetcher: { fetch: async () => undefined },
    networks: {
      join: async (owner, options) => {
        const network = joined.get(owner) ?? join(owner, options);
        joined.set(owner, network);
        return network;
      },
      find: async (owner) => joined.get(owner) ?? null,
      leave: async (owner) => void joined.delete(owner),
      owners: async () => [...joined.keys()],
    },
    probes: {
      probe: async ({ kind }) =>
        kind === "http" ? { kind, statusCode: HTTP_OK } : { kind: "tcp", succeeded: true },
      probeInNamespace: async (_namespace, { kind }) =>
        kind === "http" ? { kind, statusCode: HTTP_OK } : { kind: "tcp", succeeded: true },
    },
  };
}
