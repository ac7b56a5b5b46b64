// In-memory networks.

import type { Networks } from "../../../../src/agents/ports.ts";
import type { DelegatedNetwork } from "../../../../src/contract/container-options/delegated-network.ts";
import type {
  DelegationSpec,
  JoinedNetwork,
  NetworkSpec,
} from "../../../../src/contract/container-options/network-types.ts";
import type { ContainerId } from "../../../../src/kernel/ids.ts";

export class MemoryNetworks implements Networks {
  readonly joined = new Map<ContainerId, JoinedNetwork>();
  readonly delegated = new Map<ContainerId, DelegatedNetwork>();
  /** If set, `join` rejects with this message. */
  failure: string | null = null;

  async join(owner: ContainerId, { networks }: NetworkSpec): Promise<JoinedNetwork> {
    if (this.failure !== null) throw new Error(this.failure);
    const found = this.joined.get(owner);
    if (found !== undefined) return found;
    const address = { protocol: "IPv4", ip_address: `10.1.0.${this.joined.size + 2}` } as const;
    const network = {
      namespace: `/networks/${owner}`,
      hostname: owner,
      files: [],
      networks: networks.map(({ info }) => ({ ...info, ip_addresses: [address] })),
    };
    this.joined.set(owner, network);
    return network;
  }

  async delegate(owner: ContainerId, { count }: DelegationSpec): Promise<DelegatedNetwork> {
    const network = {
      addresses: Array.from({ length: count }, (_, i) => `10.1.0.${100 + i}`),
      hostAddress: "10.1.0.98",
      nameServer: "10.1.0.99",
      range: "10.1.0.0/16",
      device: "vxlan",
      cniConfigDir: `/networks/${owner}/cni`,
      cniPluginDir: "/plugins",
    };
    this.delegated.set(owner, network);
    return network;
  }

  async find(owner: ContainerId): Promise<JoinedNetwork | null> {
    return this.joined.get(owner) ?? null;
  }

  async leave(owner: ContainerId): Promise<void> {
    this.joined.delete(owner);
    this.delegated.delete(owner);
  }

  async owners(): Promise<readonly ContainerId[]> {
    return [...this.joined.keys(), ...this.delegated.keys()];
  }
}
