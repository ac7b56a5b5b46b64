// Parses resource metadata for the reservation role and the capabilities that a framework needs. `meta` is the JSON of
// a Mesos Resource with only its distinguishing fields; parsing and serializing it yields the same string.
import { asId, type RoleName } from "../../kernel/ids.ts";
import type { Resource, Resources } from "./resources.ts";

export interface ResourceTraits {
  /** The role of the most refined reservation. That role and its descendants can use the resource. */
  readonly reservedTo: RoleName | null;
  /** Has more than one reservation, so it requires RESERVATION_REFINEMENT. */
  readonly refined: boolean;
  readonly revocable: boolean;
  readonly shared: boolean;
  /** A persistent volume, or a disk other than the root disk. */
  readonly hasDiskInfo: boolean;
  /** The instance that the reservation was made for. */
  readonly owner: string | null;
}

/** Marathon's name. It holds the instance's id, so that a reservation survives relaunches. */
export const RESERVATION_OWNER_LABEL = "marathon_task_id";

const PLAIN: ResourceTraits = {
  reservedTo: null,
  refined: false,
  revocable: false,
  shared: false,
  hasDiskInfo: false,
  owner: null,
};

/** Declares only the fields that the allocator reads. Other fields are preserved. */
export interface Meta {
  readonly name?: string;
  readonly type?: string;
  /** The most refined reservation is last. */
  readonly reservations?: readonly Reservation[];
  readonly disk?: Disk;
  readonly revocable?: unknown;
  readonly shared?: unknown;
}

export interface Reservation {
  readonly type?: string;
  readonly role: string;
  readonly principal?: string;
  readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
}

export interface Disk {
  readonly persistence?: { readonly id: string; readonly principal?: string };
  readonly volume?: { readonly container_path: string; readonly host_path?: string; readonly mode?: string };
  readonly source?: {
    readonly type?: string;
    readonly profile?: string;
    readonly path?: { readonly root?: string };
    readonly mount?: { readonly root?: string };
  };
}

const EMPTY: Meta = Object.freeze({});

export function parseMeta(meta: string): Meta {
  return meta === "" ? EMPTY : (JSON.parse(meta) as Meta);
}

/** Serializes metadata, preserving the parsed field order. */
export function serializeMeta(meta: Meta): string {
  const { name: _name, type: _type, ...rest } = meta;
  return Object.keys(rest).length === 0 ? "" : JSON.stringify(meta);
}

export function traitsOf(meta: string): ResourceTraits {
  if (meta === "") return PLAIN;
  const { reservations = [], revocable, shared, disk } = parseMeta(meta);
  const innermost = reservations.at(-1);
  return {
    reservedTo: innermost === undefined ? null : asId<RoleName>(innermost.role),
    refined: reservations.length > 1,
    revocable: revocable !== undefined,
    shared: shared !== undefined,
    hasDiskInfo: disk !== undefined,
    owner: innermost?.labels?.labels?.find(({ key }) => key === RESERVATION_OWNER_LABEL)?.value ?? null,
  };
}

const knownTraits = new WeakMap<Resource, ResourceTraits>();

/** For scans of an agent's resources. Arithmetic keeps the elements that it does not change, so each is parsed once. */
export function traitsOfResource(resource: Resource): ResourceTraits {
  if (resource.meta === "") return PLAIN;
  const known = knownTraits.get(resource);
  if (known !== undefined) return known;
  const traits = traitsOf(resource.meta);
  knownTraits.set(resource, traits);
  return traits;
}

/** Memoizes `traitsOf` for one cycle, which sees the same metadata many times. */
export class TraitsCache {
  readonly #cache: Map<string, ResourceTraits> = new Map();

  traitsOf(meta: string): ResourceTraits {
    if (meta === "") return PLAIN;
    const cached = this.#cache.get(meta);
    if (cached !== undefined) return cached;
    const traits = traitsOf(meta);
    this.#cache.set(meta, traits);
    return traits;
  }
}

/** Whether no resource has metadata: all are unreserved, non-revocable and without disk info. */
export function isPlain(resources: Resources): boolean {
  return resources.every(({ meta }) => meta === "");
}

/** Whether `role` is `ancestor` or one of its descendants. */
export function isInRoleSubtree(role: RoleName, ancestor: RoleName): boolean {
  return role === ancestor || (role.length > ancestor.length && role.startsWith(`${ancestor}/`));
}

/**
 * Whether allocating the resource consumes quota. Reserved resources are already charged, and revocable ones never are.
 */
export function countsAgainstQuota(traits: ResourceTraits): boolean {
  return traits.reservedTo === null && !traits.revocable;
}

export function isDynamicallyReserved({ meta }: { readonly meta: string }): boolean {
  return parseMeta(meta).reservations?.at(-1)?.type === "DYNAMIC";
}
