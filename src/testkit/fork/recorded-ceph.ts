// Gives the simulated Ceph the images and the clients that the log implies.
import type { ClusterState } from "../../state/model.ts";
import { allImages } from "../../state/named-volumes/rbd/model.ts";
import type { SimCeph } from "../virtual/sim-ceph.ts";
import type { RecordedAgent } from "./recorded-agents.ts";

export function restoreCeph(ceph: SimCeph, state: ClusterState, agents: readonly RecordedAgent[]): void {
  ceph.fsid = state.ceph?.config?.fsid ?? ceph.fsid;
  for (const { place } of allImages(state))
    ceph.images.set(place.persistenceId, { sizeMb: place.sizeMb, metadata: {}, contents: "file system" });
  for (const { name: machine, contents } of agents)
    for (const mount of contents.cephMounts) ceph.clients.add({ ...mount, machine, isMounted: true });
}
