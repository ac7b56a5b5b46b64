// Allocates an instance's resources from an offer. For an instance with persistent volumes, all of them are reserved
// under its id.
import type { Offer, OfferOperation, Resource } from "../../../contract/types.ts";
import type { LocalVolume, RejectReason } from "../model.ts";
import type { PlacementRequest } from "../parts.ts";
import type { Constraints } from "./constraints.ts";
import type { Grant } from "./launch.ts";
import { needsOf, takeNeeds } from "./needs.ts";
import { ownerOf, reservedFor, roleOf, UNRESERVED } from "./reservations.ts";
import type { Preference, Rest } from "./rest.ts";
import { portsOf } from "./spec-ports.ts";
import { findVolumes, takeDisk, volumeOn, volumesOf, type WantedVolume } from "./volumes.ts";

export interface Parts extends Pick<Grant, "resources" | "volumes" | "ports" | "hostPorts"> {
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
export function takeParts(
  offer: Offer,
  rest: Rest,
  request: PlacementRequest,
  constraints: Constraints,
): Parts | RejectReason {
  const { spec, instance, random } = request;
  const waiting = instance.place?.volumes ?? [];
  const known = findVolumes(waiting, rest.resources) ?? [];
  for (const volume of known) rest.takeVolume(volume);
  const resources = takeNeeds(rest, needsOf(spec));
  if (typeof resources === "string") return resources;
  const disks = takeDisks(rest, known.length > 0 ? [] : volumesOf(spec), constraints);
  if (disks === null) return "InsufficientDisk";
  const wanted = portsOf(spec).map(({ hostPort }) => hostPort);
  const ports = rest.takePorts(wanted, random);
  if (ports === null) return "InsufficientPorts";
  const parts = { resources, volumes: known, ports: ports.resources, hostPorts: ports.hostPorts };
  if (known.length + disks.length === 0) return { ...parts, operations: [], localVolumes: [] };
  return reserve({ ...parts, operations: [], localVolumes: waiting }, disks, offer, request);
}

interface NewDisk {
  readonly disk: Resource;
  readonly volume: WantedVolume;
}

function takeDisks(
  rest: Rest,
  volumes: readonly WantedVolume[],
  constraints: Constraints,
): readonly NewDisk[] | null {
  const disks: NewDisk[] = [];
  for (const volume of volumes) {
    const disk = takeDisk(rest, volume.info, constraints);
    if (disk === null) return null;
    disks.push({ disk, volume });
  }
  return disks;
}

/** Reserves the unreserved resources and creates the new volumes. Existing reservations are unchanged. */
function reserve(parts: Parts, disks: readonly NewDisk[], offer: Offer, request: PlacementRequest): Parts {
  const { spec, instance, principal } = request;
  const reservation = {
    frameworkId: offer.framework_id.value,
    instanceId: instance.id,
    role: spec.definition.role,
    ...(principal === undefined ? {} : { principal }),
  };
  const isNew = (part: Resource): boolean => roleOf(part) === UNRESERVED;
  const kept = (part: Resource): Resource => (isNew(part) ? reservedFor(part, reservation) : part);
  const created = disks.map(({ disk, volume }) => volumeOn(kept(disk), volume, instance, principal));
  const all = [...parts.resources.flat(), ...parts.ports, ...disks.map(({ disk }) => disk)];
  const reserved = all.filter(isNew).map(kept);
  const volumes = created.map(({ resource }) => resource);
  return {
    resources: parts.resources.map((each) => each.map(kept)),
    ports: parts.ports.map(kept),
    hostPorts: parts.hostPorts,
    volumes: [...parts.volumes, ...volumes],
    localVolumes: [...parts.localVolumes, ...created.map(({ volume }) => volume)],
    operations: [
      ...(reserved.length === 0 ? [] : [{ type: "RESERVE", reserve: { resources: reserved } } as const]),
      ...(volumes.length === 0 ? [] : [{ type: "CREATE", create: { volumes } } as const]),
    ],
  };
}
