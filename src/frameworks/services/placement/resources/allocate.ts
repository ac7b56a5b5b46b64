// Allocates an instance's resources from an offer. For an instance with persistent volumes, all of them are reserved
// under its id.

import type { Offer, OfferOperation, Resource } from "../../../../contract/types.ts";
import { assertDefined } from "../../../../kernel/assert.ts";
import { partition } from "../../../../kernel/lists.ts";
import type { Needs } from "../../../../placement/needs.ts";
import type { Resources } from "../../../../placement/resources/resources.ts";
import { UNRESERVED } from "../../../../placement/room.ts";
import { scalarResources } from "../../../sdk/placement/needs.ts";
import {
  asOffered,
  hostPortsOf,
  type OpenOffer,
  type Taken,
  takeFrom,
  withoutResources,
} from "../../../sdk/placement/offer.ts";
import type { LocalVolume } from "../../../shared/placement/place.ts";
import { reservedFor, roleOf } from "../../../shared/placement/reservations.ts";
import type { PersistentVolume } from "../../core/settings/settings.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { PlacementRequest } from "../../interfaces.ts";
import type { Grant } from "../task-info/launch.ts";
import { totalOf } from "./requests.ts";
import { createVolume } from "./volumes.ts";

export interface Allocation extends Pick<Grant, "resources" | "volumes" | "ports" | "hostPorts"> {
  /** RESERVE and CREATE for new reservations and volumes. */
  readonly operations: readonly OfferOperation[];
  readonly localVolumes: readonly LocalVolume[];
}

/**
 * The instance must fit.
 * @param disks its existing volumes, or else the disk for each new one
 */
export function allocate(
  open: OpenOffer,
  needs: Needs,
  disks: readonly Resources[number][],
  request: PlacementRequest,
): { readonly allocation: Allocation; readonly rest: OpenOffer } {
  const { spec, instance, random } = request;
  let rest = disks.reduce((left, disk) => withoutResources(left, [disk]), open);
  const take = (resources: Resources, dynamicPorts = 0): Taken => {
    const taken = takeFrom(rest, { ...needs, resources, dynamicPorts }, dynamicPorts > 0 ? random() : 0);
    rest = taken.rest;
    return taken;
  };
  const { requests } = settingsOf(spec);
  const [fixedPorts, scalars] = partition(needs.resources, ({ name }) => name === "ports");
  const isWhole = requests.length === 1 && disks.length === 0;
  const resources = requests.map(
    (each) => take(isWhole ? scalars : scalarResources(totalOf([each]))).resources,
  );
  const ports = take(fixedPorts, needs.dynamicPorts);
  const hostPorts = hostPortsOf(
    settingsOf(spec).ports.map(({ hostPort }) => hostPort),
    ports.dynamicPorts,
  );
  const localVolumes = instance.place?.volumes ?? [];
  const offered = disks.map((disk) => asOffered(disk, open.offer));
  const volumes = localVolumes.length > 0 ? offered : [];
  const allocation = { resources, volumes, ports: ports.resources, hostPorts, operations: [], localVolumes };
  if (disks.length === 0) return { allocation, rest };
  const newDisks =
    volumes.length > 0
      ? []
      : settingsOf(spec).persistentVolumes.map((volume, at) => ({
          volume,
          disk: assertDefined(offered[at], "disk"),
        }));
  return { allocation: reserve(allocation, newDisks, open.offer, request), rest };
}

interface NewDisk {
  readonly disk: Resource;
  readonly volume: PersistentVolume;
}

/** Reserves the unreserved resources and creates the new volumes. Existing reservations are unchanged. */
function reserve(
  allocation: Allocation,
  disks: readonly NewDisk[],
  offer: Offer,
  request: PlacementRequest,
): Allocation {
  const { spec, instance, principal } = request;
  const reservation = {
    frameworkId: offer.framework_id.value,
    instanceId: instance.id,
    role: spec.definition.role,
    ...(principal === undefined ? {} : { principal }),
  };
  const isNew = (part: Resource): boolean => roleOf(part) === UNRESERVED;
  const withReservation = (part: Resource): Resource => (isNew(part) ? reservedFor(part, reservation) : part);
  const created = disks.map(({ disk, volume }) =>
    createVolume(withReservation(disk), volume, instance, principal),
  );
  const all = [...allocation.resources.flat(), ...allocation.ports, ...disks.map(({ disk }) => disk)];
  const reserved = all.filter(isNew).map(withReservation);
  const volumes = created.map(({ resource }) => resource);
  return {
    resources: allocation.resources.map((each) => each.map(withReservation)),
    ports: allocation.ports.map(withReservation),
    hostPorts: allocation.hostPorts,
    volumes: [...allocation.volumes, ...volumes],
    localVolumes: [...allocation.localVolumes, ...created.map(({ volume }) => volume)],
    operations: [
      ...(reserved.length === 0 ? [] : [{ type: "RESERVE", reserve: { resources: reserved } } as const]),
      ...(volumes.length === 0 ? [] : [{ type: "CREATE", create: { volumes } } as const]),
    ],
  };
}
