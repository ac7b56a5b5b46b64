// The snapshot units of the cluster network, and their readers. A cluster without the network has none.
import type { BeforeImages } from "../checkpoint/before-images.ts";
import { valuesOf } from "../checkpoint/copy.ts";
import type { UnitReader } from "../checkpoint/draft.ts";
import { TAGS, type Unit, unit, unitsOfList } from "../checkpoint/unit.ts";
import { addVirtualAddress } from "./evolve.ts";
import type {
  Encryption,
  Fence,
  NamedNetwork,
  NetworkAgent,
  NetworkAllocation,
  NetworkState,
  VirtualAddressRecord,
} from "./model.ts";

/** `allocation`, `encryption` and `fences` are as of the start of the snapshot, because they have no before-images. */
export function* networkUnits(
  allocation: NetworkAllocation | null,
  encryption: Encryption | undefined,
  fences: readonly Fence[],
  network: NetworkState,
  images: BeforeImages,
): Generator<Unit, void> {
  if (allocation !== null) yield unit(TAGS.networkAllocation, allocation);
  if (encryption !== undefined) yield unit(TAGS.networkEncryption, encryption);
  yield* unitsOfList(TAGS.fences, fences);
  yield* unitsOfList(TAGS.networkAgents, images.list(network.agents, valuesOf));
  yield* unitsOfList(TAGS.virtualAddresses, images.list(network.addresses, valuesOf));
  yield* unitsOfList(TAGS.namedNetworks, images.list(network.networks, valuesOf));
}

export const networkReaders: readonly (readonly [number, UnitReader])[] = [
  [
    TAGS.networkAllocation,
    ({ state }, allocation: NetworkAllocation) => {
      state.network.allocation = allocation;
    },
  ],
  [
    TAGS.networkEncryption,
    ({ state }, encryption: Encryption) => {
      state.network.encryption = encryption;
    },
  ],
  [
    TAGS.fences,
    ({ state: { network } }, fences: readonly Fence[]) => {
      network.fences = [...(network.fences ?? []), ...fences];
    },
  ],
  [
    TAGS.networkAgents,
    ({ state }, agents: readonly NetworkAgent[]) => {
      for (const agent of agents) state.network.agents.set(agent.id, agent);
    },
  ],
  [
    TAGS.virtualAddresses,
    ({ state }, records: readonly VirtualAddressRecord[]) => {
      for (const record of records) addVirtualAddress(state.network, record);
    },
  ],
  [
    TAGS.namedNetworks,
    ({ state }, networks: readonly NamedNetwork[]) => {
      for (const network of networks) state.network.networks.set(network.name, network);
    },
  ],
];
