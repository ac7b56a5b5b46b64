// How full the masters' limits are. The metrics and the problem list both read these tables.

import { limitName, type MaximumName, raiseHint } from "../../access/maxima.ts";
import type { Namespace } from "../../access/namespaces.ts";
import { maxOf } from "../../kernel/lists.ts";
import { namespaceOwner } from "../../kernel/namespaced-names.ts";
import { countWeights } from "../../state/decide/weights.ts";
import { isLongExpired } from "../../state/evolve/certificates.ts";
import { imagesOf } from "../../state/images/catalog.ts";
import { OWNER_IMAGES_MAX } from "../../state/images/limits.ts";
import {
  AGENTS_MAX,
  CERTIFICATES_REVOKED_MAX,
  FRAMEWORKS_MAX,
  MACHINES_MAX,
  QUOTAS_MAX,
  STORE_OWNER_CHARACTERS_MAX,
  STORES_MAX,
  TOKENS_MAX,
  WEIGHTS_MAX,
} from "../../state/limits.ts";
import type { ClusterState } from "../../state/model.ts";
import { NAMESPACE_VOLUMES_MAX } from "../../state/named-volumes/limits.ts";
import { NAMED_VOLUMES_MAX } from "../../state/named-volumes/model.ts";
import { countVolumes } from "../../state/named-volumes/namespaces.ts";
import { ADDRESSES_REMEDY } from "../../state/namespaces/launch-limits.ts";
import {
  CONFINED_PRINCIPALS_MAX,
  NAMESPACE_MEMBERS_MAX,
  NAMESPACES_MAX,
} from "../../state/namespaces/limits.ts";
import { usageOf } from "../../state/namespaces/used.ts";
import { virtualAddressesMax } from "../../state/network/collection.ts";
import { NAMED_NETWORKS_MAX, NAMESPACE_NETWORKS_MAX } from "../../state/network/limits.ts";
import { subnetCount } from "../../state/network/subnets.ts";
import { countNetworks } from "../../state/network/usage.ts";
import { charactersOf } from "../../state/stores.ts";

export interface Capacity {
  readonly limit: string;
  /** Absent for a limit of the cluster. */
  readonly namespace?: string;
  readonly used: number;
  readonly maximum: number;
  /** An instruction, without a final period. */
  readonly remedy: string;
}

type Row = readonly [limit: string, used: number, maximum: number, remedy: string];

const STORE_REMEDY = "Delete unused services, jobs, containers, configs or secrets";
const IMAGES_REMEDY = "Remove unused images and uploads with `tepui image prune`";
const VOLUMES_REMEDY = "Delete unused volumes";
const NETWORKS_REMEDY = "Delete unused networks";
const AGENTS_REMEDY = "Run `tepui agents mark-gone` for agents that will not return";

/** Work waits at the limits share, tasks and host-ports, which is normal for a queue. */
const NAMESPACE_REMEDIES: readonly (readonly [MaximumName, string])[] = [
  ["store", STORE_REMEDY],
  ["images", IMAGES_REMEDY],
  ["backups", "Delete backups or keep fewer of them"],
  ["addresses", ADDRESSES_REMEDY],
  ["publishedPorts", "Publish fewer ports"],
  ["frameworks", "Tear down unused frameworks"],
  ["tokens", "Revoke unused tokens"],
];

export function clusterCapacities(state: ClusterState): readonly Capacity[] {
  const { network, stores } = state;
  const owners = new Set([...stores.all.values()].map(({ owner }) => owner));
  const characters = maxOf(
    [...owners].map((owner) => charactersOf(stores, owner)),
    0,
  );
  const revoked = [...state.revokedCertificates.values()].filter((each) => !isLongExpired(each, state.wall));
  const subnets = network.allocation === null ? 0 : subnetCount(network.allocation.range);
  return toCapacities([
    ["store", characters, STORE_OWNER_CHARACTERS_MAX, STORE_REMEDY],
    ["stores", stores.all.size, STORES_MAX, "Remove unused stores"],
    ["agents", state.agents.size, AGENTS_MAX, AGENTS_REMEDY],
    ["subnets", network.agents.size, subnets, `${AGENTS_REMEDY}, or plan a larger --cluster-network`],
    ["frameworks", state.frameworks.size, FRAMEWORKS_MAX, "Tear down unused frameworks"],
    ["namespaces", state.namespaces.size, NAMESPACES_MAX, "Delete unused namespaces"],
    ["tokens", state.tokens.size, TOKENS_MAX, "Revoke unused tokens"],
    [
      "confined-principals",
      state.confined.size,
      CONFINED_PRINCIPALS_MAX,
      "Revoke the credentials of former members, and then run `tepui namespace release`",
    ],
    [
      "revoked-certificates",
      revoked.length,
      CERTIFICATES_REVOKED_MAX,
      "Issue certificates with a shorter lifetime",
    ],
    ["quotas", state.allocator.quotas.size, QUOTAS_MAX, "Remove unused quotas"],
    ["weights", countWeights(state), WEIGHTS_MAX, "Reset unused weights to 1"],
    [
      "maintenance-machines",
      state.maintenance.machines.size,
      MACHINES_MAX,
      "Remove finished maintenance windows",
    ],
    ["volumes", state.namedVolumes.size, NAMED_VOLUMES_MAX, VOLUMES_REMEDY],
    ["networks", network.networks.size, NAMED_NETWORKS_MAX, NETWORKS_REMEDY],
    [
      "virtual-addresses",
      network.addresses.size,
      virtualAddressesMax(state),
      "Free unused ones with `tepui network release`",
    ],
  ]);
}

/** Scans the cluster's tokens, stores, volumes and networks. */
export function namespaceCapacities(
  state: ClusterState,
  { name, policy, members }: Namespace,
): readonly Capacity[] {
  const used = usageOf(state, name);
  return toCapacities([
    ...NAMESPACE_REMEDIES.map(
      ([limit, remedy]): Row => [
        limitName(limit),
        used[limit] ?? 0,
        policy.max?.[limit] ?? 0,
        `${remedy}, or ask ${raiseHint(name, limit)}`,
      ],
    ),
    ["image-count", imagesOf(state, namespaceOwner(name)).length, OWNER_IMAGES_MAX, IMAGES_REMEDY],
    ["members", members.length, NAMESPACE_MEMBERS_MAX, "Remove former members, or use groups"],
    ["volumes", countVolumes(state, name), NAMESPACE_VOLUMES_MAX, VOLUMES_REMEDY],
    ["networks", countNetworks(state, name), NAMESPACE_NETWORKS_MAX, NETWORKS_REMEDY],
  ]).map((each) => ({ ...each, namespace: name }));
}

/** Omits the limits that are unset, or that forbid the thing altogether. */
function toCapacities(rows: readonly Row[]): readonly Capacity[] {
  return rows.flatMap(([limit, used, maximum, remedy]) =>
    maximum === 0 ? [] : { limit, used, maximum, remedy },
  );
}
