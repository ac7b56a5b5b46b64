// Named volumes on Ceph, as masters and agents describe them to each other. The frames require `takesRbd`.

export const CEPH_NOT_CONFIGURED =
  "The cluster is not configured for Ceph volumes: an admin must run `tepui volume ceph`";

export function notOnCephText({ name }: { readonly name: string }): string {
  return `Volume "${name}" is a local volume. To use it as it is, remove the driver rbd from the mount, or create the Docker container again. To bring it to Ceph, stop its tasks, back it up, and run: tepui volume restore ${name} --driver rbd --replace`;
}

export const RBD_PROBLEM_CHARACTERS_MAX = 600;

/** An agent keeps the key only in memory. */
export interface CephAccess {
  readonly monitors: readonly string[];
  /** Without the prefix `client.`. */
  readonly user: string;
  readonly key: string;
  /** All connections use the secure mode of protocol 2. */
  readonly isEncrypted?: true;
}

/** Undefined if the address leaves the choice to Ceph. */
export function protocolOf(monitor: string): 1 | 2 | undefined {
  if (/^v[12]:/.test(monitor)) return monitor.startsWith("v1") ? 1 : 2;
  if (monitor.endsWith(":3300")) return 2;
  return monitor.endsWith(":6789") ? 1 : undefined;
}

export const POOL_SPACES = ["available", "nearly full", "full"] as const;
export type PoolSpace = (typeof POOL_SPACES)[number];

export function poolSpaceText(pool: string, space: PoolSpace): string {
  return `the Ceph pool ${pool} is ${space}, and a full pool blocks all writes. An admin must add capacity or raise the pool's quota`;
}

export function outdatedMountsText(names: string): string {
  return `the new settings of Ceph have not reached the mounts of ${names}. Restart their tasks before you revoke a former key or monitor`;
}

/** What an agent reports of its mount, apart from a problem's text. The log has it since format 15. */
export interface MountHealth {
  /** The problem is that Ceph does not respond to this agent. */
  readonly isStalled?: true;
  /** The mount was made with earlier settings of Ceph. */
  readonly isOutdated?: true;
}

export function mountHealthOf({ isStalled, isOutdated }: MountHealth): MountHealth {
  return { ...(isStalled && { isStalled: true }), ...(isOutdated && { isOutdated: true }) };
}

export interface RbdImage {
  /** Identifies the Ceph cluster. */
  readonly fsid: string;
  readonly pool: string;
  /** Never reused. It is also the volume's persistence id. */
  readonly image: string;
}

/** A volume that is assigned to an agent. */
export interface RbdAssignment extends RbdImage {
  readonly owner: string;
  readonly name: string;
  readonly sizeMb: number;
  /** A task has run with the volume, so its image must be neither created nor formatted. */
  readonly initialized: boolean;
  /** Increases with each assignment, also across restores of the masters. */
  readonly epoch: number;
  /** The address of the one Ceph client that may write. */
  readonly holder: string | null;
  /** The holder is on another agent, which is reachable and is about to release the volume. */
  readonly awaitsRelease?: true;
  /** The image receives a backup, and no task may mount it yet. */
  readonly isRestoreTarget?: true;
  /** Restored masters may have forgotten a volume of this name. If the search finds its data, the image must not be created. */
  readonly orphans?: OrphanSearch;
}

/** Selects the images that have the prefix and are not known. */
export interface OrphanSearch {
  readonly prefix: string;
  readonly known: readonly string[];
}

/**
 * All of the agent's assignments. It follows each registration and each change, and precedes the tasks that use them.
 * The agent stops the tasks of an unlisted volume and releases it, but never deletes its image.
 */
export interface RbdVolumesFrame {
  readonly kind: "rbd-volumes";
  readonly volumes: readonly RbdAssignment[];
  /** A string says why the master has none to give. */
  readonly access: CephAccess | string;
}

export type RbdReport = { readonly image: string } & (
  | /** The compare-and-set. It has succeeded once the assignment of this epoch has `address` as its holder. */
  {
      readonly step: "claim";
      readonly epoch: number;
      readonly formerAddress: string | null;
      readonly address: string;
    }
  /** The client is unmounted and detached. */
  | { readonly step: "released"; readonly address: string }
  /** Why the agent cannot mount, write, resize or release the volume, or null. */
  | ({ readonly step: "problem"; readonly epoch: number; readonly problem: string | null } & MountHealth)
);

/** Idempotent. */
export interface RbdReportFrame {
  readonly kind: "rbd-report";
  readonly report: RbdReport;
}

/** An image of this cluster that no volume has. */
export interface OrphanImage {
  readonly image: string;
  readonly sizeMb: number;
  /** The volume's name at the image's first mount. Absent if it was never mounted. */
  readonly volume?: string;
}

export interface OrphanImages {
  readonly count: number;
  /** Only the first few. */
  readonly images: readonly OrphanImage[];
}

/** Work that any agent can do for the leader. */
export type CephTask =
  /** Checks that the user can read the pool, and finds its space and the `fsid`. */
  | {
      readonly do: "check";
      readonly pool: string;
      /** The time of a periodic check, so that it gets no earlier one's result. */
      readonly atMs?: number;
      /** Also checks that the agent could take this image over. */
      readonly image?: string;
    }
  | ({ readonly do: "find-orphans"; readonly pool: string } & OrphanSearch)
  /** Fences the image's clients and deletes it. A missing image is a success, unless the `fsid` differs. */
  | ({ readonly do: "delete"; readonly holder: string | null } & RbdImage);
