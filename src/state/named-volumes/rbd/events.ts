// The events of Ceph volumes.

import { assertDefined } from "../../../kernel/assert.ts";
import { mountHealthOf } from "../../../kernel/volumes/rbd.ts";
import { preserveAgent } from "../../event-kinds/agents.ts";
import { type EventKinds, preserveNothing } from "../../event-kinds/event-kind.ts";
import type { EventOf } from "../../events.ts";
import { agentOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { agentEffects, label, preserveVolume, volumeOf } from "../labels.ts";
import type { DiscardedImage, ImageOfVolume, NamedVolume, RbdState } from "../types.ts";
import { indexImages, rbdEffects } from "./lists.ts";
import { imagesOfVolume, type RbdPlace } from "./model.ts";

export const RBD_EVENTS = {
  CephConfigured: {
    since: 14,
    evolve: (state, { config }) => {
      const discarded = (state.ceph?.discarded ?? []).filter(
        ({ fsid, pool }) => fsid === config?.fsid && pool === config.pool,
      );
      state.ceph = { ...(config && state.ceph), config, discarded };
    },
    preserve: preserveNothing,
    effects: (_, state) =>
      [...state.agents.values()].flatMap(({ id, rbdVolumes }) => (rbdVolumes ? rbdEffects(state, id) : [])),
    text: ({ config }) => (config === null ? "removed" : `pool ${config.pool} of ${config.fsid}`),
    subjects: () => [],
  },
  CephHealthChanged: {
    since: 15,
    evolve: (state, { health }) => {
      state.ceph = { ...assertDefined(state.ceph, "configuration of Ceph"), health };
    },
    preserve: preserveNothing,
    text: ({ health }) =>
      `pool ${health.space}, excluded agents: ${health.excludedAgentIds.join(", ") || "none"}`,
  },
  RbdAssigned: {
    since: 14,
    evolve: assigned,
    preserve: (cow, event) => {
      preserveVolume(cow, event);
      preserveAgent(cow, event.agentId);
    },
    effects: ({ from, agentId }, state) =>
      [...new Set([from, agentId])].flatMap((id) => rbdEffects(state, id)),
    text: (e) => `${label(e)} from ${e.from} to ${e.agentId}, epoch ${e.epoch}`,
    subjects: (e) => [label(e)],
  },
  RbdHolderChanged: {
    since: 14,
    evolve: (state, event) =>
      changeImage(state, event, ({ rbd }) => ({ rbd: { ...rbd, holder: event.holder } })),
    preserve: preserveVolume,
    effects: agentEffects,
    text: (e) =>
      `${label(e)}: ${e.holder === null ? "released" : `${e.holder.address} on ${e.holder.agentId}`}`,
  },
  RbdProblemChanged: {
    since: 14,
    evolve: (state, { problem, ...image }) =>
      changeImage(state, image, ({ rbd }) => ({
        rbd: { ...withoutProblem(rbd), ...(problem !== null && { problem }), ...mountHealthOf(image) },
      })),
    preserve: preserveVolume,
    text: (e) => `${label(e)}: ${e.problem ?? (e.isOutdated ? "mounted with earlier settings" : "resolved")}`,
  },
  RbdImageDiscarded: {
    since: 14,
    evolve: (state, { owner, name, fsid, pool, image, sizeMb, holder }) =>
      changeDiscarded(state, (all) => [...all, { owner, name, fsid, pool, image, sizeMb, holder }]),
    preserve: preserveNothing,
    effects: ({ agentId }, state) => [
      ...rbdEffects(state, agentId),
      { to: "agent", agentId, message: { kind: "rbd-discarded" } },
    ],
    text: (e) => `${e.pool}/${e.image} of ${label(e)}`,
  },
  RbdDeletionEnded: {
    since: 14,
    evolve: (state, { image, problem }) =>
      changeDiscarded(state, (all) =>
        problem === null
          ? all.filter((each) => each.image !== image)
          : all.map((each) => (each.image === image ? { ...each, problem } : each)),
      ),
    preserve: preserveNothing,
    text: (e) => `${e.image}: ${e.problem ?? "deleted"}`,
  },
} satisfies Partial<EventKinds>;

function assigned(state: ClusterState, event: EventOf<"RbdAssigned">): void {
  const { agentId, from, epoch, isMove, isFailover } = event;
  changeImage(state, event, ({ rbd: { stalledOn: _, movedFrom: _from, ...rbd } }) => ({
    agentId,
    hostname: agentOf(state, agentId).spec.hostname,
    rbd: {
      ...withoutProblem(rbd),
      epoch,
      ...(isMove && { movedFrom: from }),
      ...(isFailover && { stalledOn: from }),
    },
  }));
}

function withoutProblem({
  problem: _,
  isStalled: _stalled,
  isOutdated: _outdated,
  ...rbd
}: RbdState): RbdState {
  return rbd;
}

function changeImage(
  state: ClusterState,
  subject: ImageOfVolume,
  change: (place: RbdPlace) => Partial<RbdPlace>,
): void {
  const volume = volumeOf(state, subject);
  const found = imagesOfVolume(volume).find(({ persistenceId }) => persistenceId === subject.image);
  const place = assertDefined(found, "image of a volume", { image: subject.image });
  const next: NamedVolume =
    place === volume || volume.restore === undefined
      ? { ...volume, ...change(place) }
      : { ...volume, restore: { ...volume.restore, place: { ...place, ...change(place) } } };
  indexImages(state, volume.id, next);
  state.namedVolumes.set(volume.id, next);
}

function changeDiscarded(
  state: ClusterState,
  change: (all: readonly DiscardedImage[]) => readonly DiscardedImage[],
): void {
  state.ceph = {
    ...state.ceph,
    config: state.ceph?.config ?? null,
    discarded: change(state.ceph?.discarded ?? []),
  };
}
