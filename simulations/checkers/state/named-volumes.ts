// Invariants that tie named volumes to the agents' persistent volumes.
import { containsWhole } from "../../../src/allocator/index.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { agentTotal } from "../../../src/state/agent-resources.ts";
import { agentOf } from "../../../src/state/lookups.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { persistentDisk } from "../../../src/state/named-volumes/disk.ts";
import {
  findNamedVolume,
  NAMED_VOLUMES_MAX,
  NAMED_VOLUMES_ROLE,
  namedVolumeId,
  persistentVolumeOf,
} from "../../../src/state/named-volumes/model.ts";
import { allImages, imagesOn } from "../../../src/state/named-volumes/rbd/model.ts";

export function checkNamedVolumes(state: ClusterState): void {
  assert(state.namedVolumes.size <= NAMED_VOLUMES_MAX, "more named volumes than allowed");
  checkImages(state);
  for (const [id, volume] of state.namedVolumes) {
    assert(id === volume.id && id === namedVolumeId(volume), "a named volume has the wrong key", { id });
    assert(!(volume.move && volume.restore?.phase === "running"), "a volume moves during its restore", {
      id,
    });
    assert(volume.move?.other.agentId !== volume.agentId, "a volume moves to its own agent", { id });
    for (const place of volume.move === undefined ? [volume] : [volume, volume.move.other]) {
      const persistent = persistentVolumeOf(state, place);
      if (persistent === undefined) continue;
      const total = agentTotal(agentOf(state, place.agentId));
      assert(containsWhole(total, persistentDisk(place)), "a named volume's disk is not reserved", { id });
      assert(persistent.move?.phase === volume.move?.phase, "a volume's copy has the wrong label", { id });
    }
  }
  for (const agent of state.agents.values()) {
    for (const { role, id, named, move } of agent.volumes ?? []) {
      const isCurrent = move === undefined || findNamedVolume(state, move)?.move?.id === move.id;
      assert(isCurrent, "an agent has a copy for a move that has ended", { id });
      if (named === undefined) continue;
      const volume = findNamedVolume(state, named);
      const isMatch =
        role === NAMED_VOLUMES_ROLE && volume?.agentId === agent.id && volume.persistenceId === id;
      assert(isMatch, "an agent has a named volume that the cluster does not list", { id });
    }
  }
}

function checkImages(state: ClusterState): void {
  const names = [
    ...allImages(state).map(({ place }) => place.persistenceId),
    ...(state.ceph?.discarded ?? []).map(({ image }) => image),
  ];
  assert(new Set(names).size === names.length, "an image has two volumes, or is both used and discarded");
  for (const { id, rbdVolumes } of state.agents.values()) {
    if (rbdVolumes === undefined) continue;
    const assigned = new Set(imagesOn(state, id).map(({ volume }) => volume.id));
    assert(assigned.size === rbdVolumes.length, "an agent lists a Ceph volume that it does not have", { id });
  }
}
