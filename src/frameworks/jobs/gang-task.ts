// Gives each task of a gang an address that is known before it starts, and tells it the addresses of the others.
import { ALIAS_LABEL } from "../../contract/cluster-network.ts";
import type { ContainerInfo } from "../../contract/types.ts";
import { type Address, formatAddress } from "../../kernel/address.ts";
import { seededRandom } from "../../kernel/random.ts";
import type { Place } from "../shared/placement/place.ts";
import { GANG_PEERS_MAX } from "./core/limits.ts";
import type { TaskToPlace } from "./core/ports.ts";
import { isOnHostNetwork } from "./definitions/gangs.ts";
import type { RunSpec } from "./definitions/types.ts";

/** PyTorch's default. A container with its own address has all ports to itself. */
const CONTAINER_PORT = 29_500;
/** Multiples of the golden ratio stay far apart, modulo 1. */
const PORT_STEP = 0.618_034;

/**
 * The result depends only on the arguments, because a gang is placed once to learn its addresses and again to launch it.
 * Each launch gets other names and ports, so that a task that is left from an earlier one does not join it.
 * @param hostPort set for a task on the host network
 */
export function gangAddressOf(
  { taskId, index }: TaskToPlace,
  place: Place,
  hostPort: number | undefined,
): Address {
  if (hostPort !== undefined) return { host: place.address ?? place.host, port: hostPort };
  const random = seededRandom(taskId);
  const host = `rank-${index}-${random.uint32().toString(36)}${random.uint32().toString(36)}`;
  return { host, port: CONTAINER_PORT };
}

/** Where the search for a host port starts. Random positions would give two attempts the same port now and then. */
export function gangPortPosition({ runId, attempt }: TaskToPlace): number {
  return (seededRandom(runId).uint32() / 2 ** 32 + attempt * PORT_STEP) % 1;
}

/** The name is also the container's hostname, which programs such as Spark give to their peers. */
export function withGangName(
  container: ContainerInfo | undefined,
  work: RunSpec,
  address: Address | undefined,
): ContainerInfo | undefined {
  if (container === undefined || address === undefined || isOnHostNetwork(work)) return container;
  const alias = { key: ALIAS_LABEL, value: address.host };
  const network_infos = container.network_infos?.map((info) => ({
    ...info,
    labels: { labels: [...(info.labels?.labels ?? []), alias] },
  }));
  return { ...container, hostname: address.host, ...(network_infos && { network_infos }) };
}

/** PyTorch's `env://` initialization reads the first five. `torchrun` takes each option from PET_ and the option's name. */
export function gangVariables(
  { index, work: { instances, gpus }, peers = [] }: TaskToPlace,
  own: Address | undefined,
): Readonly<Record<string, string>> {
  const [master] = peers;
  if (master === undefined || own === undefined) return {};
  return {
    RANK: String(index),
    // A task sees only its own GPUs.
    LOCAL_RANK: "0",
    WORLD_SIZE: String(instances),
    MASTER_ADDR: master.host,
    MASTER_PORT: String(master.port),
    PET_NODE_RANK: String(index),
    PET_NNODES: String(instances),
    PET_NPROC_PER_NODE: String(Math.max(1, gpus)),
    PET_MASTER_ADDR: master.host.includes(":") ? `[${master.host}]` : master.host,
    PET_MASTER_PORT: String(master.port),
    GANG_ADDR: own.host,
    GANG_PORT: String(own.port),
    ...(instances <= GANG_PEERS_MAX && { GANG_PEERS: peers.map(formatAddress).join() }),
  };
}
