// Derives the rows of the agents' table from the fences in the cluster state.

import type { FencedTargets, NetworkChange } from "../../contract/cluster-network.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { isSpecialUse } from "../../kernel/cidr.ts";
import type { Fence, NetworkState } from "../../state/network/model.ts";
import { agentStatuses, containerAddresses } from "./endpoints.ts";

export class FenceRows {
  readonly #network: NetworkState;
  /** The state replaces its list with every change. */
  #published: readonly Fence[] | undefined;

  constructor(network: NetworkState) {
    this.#network = network;
  }

  hasChanges(): boolean {
    return this.#published !== this.#network.fences;
  }

  takeChanges(): readonly Extract<NetworkChange, { readonly kind: "fence" }>[] {
    if (!this.hasChanges()) return [];
    const [before, after] = [new Set(this.#published), new Set(this.#network.fences)];
    this.#published = this.#network.fences;
    const ids = new Set([...after].map(({ id }) => id));
    return [
      ...[...before].filter(({ id }) => !ids.has(id)).map(({ id }) => ({ id, value: null })),
      ...[...after]
        .filter((fence) => !before.has(fence))
        .map((fence) => ({ id: fence.id, value: targetsOf(fence) })),
    ].map((row) => ({ kind: "fence", ...row }));
  }
}

function targetsOf({ subnet, task, hosts, ports, at }: Fence): FencedTargets {
  return {
    subnet: task === undefined ? subnet : null,
    addresses: task === undefined ? [] : containerAddresses(subnet, agentStatuses(task.statuses)),
    hosts: hosts.filter((host) => ipVersionOf(host) === 4 && !isSpecialUse(host)),
    ports,
    at,
  };
}
