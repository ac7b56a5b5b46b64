// Reads and creates reservations. Labels tie a reservation to one instance. Offers use one of two formats, depending on
// the RESERVATION_REFINEMENT capability, and a new reservation uses the format of its resource.
import type { Labels, Resource } from "../../../contract/types.ts";

/**
 * Marathon's label names. Despite its name, `marathon_task_id` holds the instance id, so reservations survive
 * relaunches.
 */
const FRAMEWORK_LABEL = "marathon_framework_id";
const INSTANCE_LABEL = "marathon_task_id";

export const UNRESERVED = "*";

export interface Owner {
  readonly frameworkId: string;
  readonly instanceId: string;
}

export interface Reservation extends Owner {
  readonly role: string;
  readonly principal?: string;
}

/** Returns `*` for an unreserved resource. */
export function roleOf({ reservations = [], role = UNRESERVED }: Resource): string {
  return reservations.at(-1)?.role ?? role;
}

/** Returns the instance that the resource is reserved for, if any. */
export function ownerOf({ reservations = [], reservation }: Resource): Owner | undefined {
  const labels = (reservations.at(-1) ?? reservation)?.labels?.labels;
  if (labels === undefined) return undefined;
  const labelValue = (name: string) => labels.find(({ key }) => key === name)?.value;
  const [frameworkId, instanceId] = [labelValue(FRAMEWORK_LABEL), labelValue(INSTANCE_LABEL)];
  return frameworkId === undefined || instanceId === undefined ? undefined : { frameworkId, instanceId };
}

export function reservedFor(resource: Resource, { role, principal, ...owner }: Reservation): Resource {
  const info = { labels: labelsOf(owner), ...(principal === undefined ? {} : { principal }) };
  if (resource.role !== undefined) return { ...resource, role, reservation: info };
  const { reservations = [], ...plain } = resource;
  return { ...plain, reservations: [...reservations, { type: "DYNAMIC", role, ...info }] };
}

function labelsOf({ frameworkId, instanceId }: Owner): Labels {
  return {
    labels: [
      { key: FRAMEWORK_LABEL, value: frameworkId },
      { key: INSTANCE_LABEL, value: instanceId },
    ],
  };
}

/**
 * Ranks resources for a task that uses no reservations of service instances, special disks, or shared or revocable
 * resources. The role's reserved resources come before unreserved ones.
 */
export function preferPlainResources(resource: Resource): number | undefined {
  const { disk, shared, revocable } = resource;
  if ((disk ?? shared ?? revocable ?? ownerOf(resource)) !== undefined) return undefined;
  return roleOf(resource) === UNRESERVED ? 1 : 0;
}
