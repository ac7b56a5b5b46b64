// Allocates an instance's resources from an offer. For an instance with persistent volumes, all of them are reserved
// under its id.
import type { Offer, OfferOperation, Resource } from "../../../../contract/types.ts";
import type { Constraints } from "../../../shared/placement/constraints.ts";
import type { LocalVolume } from "../../../shared/placement/place.ts";
import { ownerOf, reservedFor, roleOf, UNRESERVED } from "../../../shared/placement/reservations.ts";
import type { Preference, ResourcePool } from "../../../shared/placement/resource-pool.ts";
import { takeScalars } from "../../../shared/placement/scalars.ts";
import { isOnEveryAgent } from "../../core/run-spec.ts";
import type { PlacementRequest } from "../../interfaces.ts";
import type { RejectReason } from "../../model.ts";
import { portsOf } from "../spec-ports.ts";
import type { Grant } from "../task-info/launch.ts";
import { avoidsGpus } from "./gpus.ts";
import { resourceRequestsOf } from "./requests.ts";
import { createVolume, findVolumes, takeDisk, type VolumeRequest, volumesOf } from "./volumes.ts";

export interface Allocation extends Pick<Grant, "resources" | "volumes" | "ports" | "hostPorts"> {
  /** RESERVE and CREATE for new reservations and volumes. */
  readonly operations: readonly OfferOperation[];
  readonly localVolumes: readonly LocalVolume[];
}

/** Prefers resources reserved for the instance, then those reserved for the role, then unreserved ones. */
export function preferenceOf(
  { spec, instance }: PlacementRequest,
  accepted: ReadonlySet<string>,
): Preference {
  const hasVolumes = volumesOf(spec).length > 0;
  return (resource) => {
    if ((resource.disk ?? resource.shared ?? resource.revocable) !== undefined) return undefined;
    const owner = ownerOf(resource);
    if (owner !== undefined) return owner.instanceId === instance.id ? 0 : undefined;
    const role = roleOf(resource);
    if (!accepted.has(role)) return undefined;
    if (role === UNRESERVED) return 2;
    // Resources that the operator reserved cannot be reserved again for the instance.
    return hasVolumes ? undefined : 1;
  };
}

/** @returns the allocation, or the reject reason if a resource is insufficient */
export function allocate(
  offer: Offer,
  pool: ResourcePool,
  request: PlacementRequest,
  constraints: Constraints,
): Allocation | RejectReason {
  const { spec, instance, random } = request;
  const ownVolumes = instance.place?.volumes ?? [];
  const existing = findVolumes(ownVolumes, pool.resources) ?? [];
  for (const volume of existing) pool.takeVolume(volume);
  // These instances have no other agent to go to.
  const isPinned = existing.length > 0 || isOnEveryAgent(spec);
  const resources = takeScalars(
    pool,
    resourceRequestsOf(spec),
    isPinned || !avoidsGpus(spec) ? undefined : offer,
  );
  if (typeof resources === "string") return resources;
  const disks = takeDisks(pool, existing.length > 0 ? [] : volumesOf(spec), constraints);
  if (disks === null) return "InsufficientDisk";
  const requestedPorts = portsOf(spec).map(({ hostPort }) => hostPort);
  const ports = pool.takePorts(requestedPorts, random);
  if (ports === null) return "InsufficientPorts";
  const allocation = { resources, volumes: existing, ports: ports.resources, hostPorts: ports.hostPorts };
  if (existing.length + disks.length === 0) return { ...allocation, operations: [], localVolumes: [] };
  return reserve({ ...allocation, operations: [], localVolumes: ownVolumes }, disks, offer, request);
}

interface NewDisk {
  readonly disk: Resource;
  readonly volume: VolumeRequest;
}

function takeDisks(
  pool: ResourcePool,
  volumes: readonly VolumeRequest[],
  constraints: Constraints,
): readonly NewDisk[] | null {
  const disks: NewDisk[] = [];
  for (const volume of volumes) {
    const disk = takeDisk(pool, volume.info, constraints);
    if (disk === null) return null;
    disks.push({ disk, volume });
  }
  return disks;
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
