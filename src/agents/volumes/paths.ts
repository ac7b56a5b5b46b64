// The host paths and container paths of persistent volumes. Roles and ids are validated again here before they become
// paths, even though the master has validated them.
import { normalizeTarget } from "../../contract/container-options/paths.ts";
import type { Resource } from "../../contract/types.ts";
import { isAtOrBelow } from "../../contract/uploads/api.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { AgentVolume } from "../../kernel/volumes/agent-volume.ts";
import { VOLUME_NAME_CHARACTERS_MAX } from "../limits.ts";

/** A task's reference to a persistent volume. */
export interface VolumeUse {
  readonly role: string;
  readonly id: string;
  readonly containerPath: string;
  readonly readOnly: boolean;
}

export interface VolumeLocation {
  /** Absolute, or relative to the work directory. */
  readonly path: string;
  /** A MOUNT disk. The agent neither creates nor removes its mount point. */
  readonly mounted: boolean;
}

/** @param disks the agent's resources, which must include the volume's disk */
export function locateVolume(
  volume: AgentVolume,
  disks: readonly Resource[],
): Result<VolumeLocation, string> {
  const { role, id, source } = volume;
  if (!isSafeName(id)) return err(`"${id}" is not a valid directory name`);
  if (!role.split("/").every(isSafeName) || role.includes(" ")) return err(`"${role}" is not a valid role`);
  if (source === null) return ok({ path: volumeDir("", role, id), mounted: false });
  const { type, root } = source;
  if (type !== "PATH" && type !== "MOUNT") return err(`volumes on ${type} disks are not supported`);
  if (!isOwnDisk(disks, type, root)) return err(`the agent has no ${type} disk at "${root}"`);
  const trimmedRoot = root.length > 1 ? root.replace(/\/+$/, "") : root;
  return type === "MOUNT"
    ? ok({ path: trimmedRoot, mounted: true })
    : ok({ path: volumeDir(trimmedRoot, role, id), mounted: false });
}

/** As in Mesos, slashes in a role become spaces, which roles cannot contain. */
function volumeDir(root: string, role: string, id: string): string {
  const dir = `volumes/roles/${role.replaceAll("/", " ")}/${id}`;
  return root === "" ? dir : `${root}/${dir}`;
}

function isOwnDisk(disks: readonly Resource[], type: "PATH" | "MOUNT", root: string): boolean {
  return disks.some(({ disk }) => {
    const source = disk?.source;
    if (source?.type !== type) return false;
    return root !== "" && (type === "PATH" ? source.path?.root : source.mount?.root) === root;
  });
}

function isSafeName(name: string): boolean {
  const safe = name !== "" && name !== "." && name !== ".." && !/[/\\\p{Cc}]/u.test(name);
  return safe && name.length <= VOLUME_NAME_CHARACTERS_MAX;
}

/**
 * Returns the persistent volumes among the resources, in either reservation format. Volumes of size zero are ignored:
 * the master does not account for them, so it has not checked that the task may use them.
 */
export function volumeUses(resources: readonly Resource[]): readonly VolumeUse[] {
  return resources.flatMap((resource) => {
    const { role, reservations = [], disk } = resource;
    const id = disk?.persistence?.id;
    if (id === undefined || !hasSize(resource)) return [];
    const { container_path: containerPath = "", mode } = disk?.volume ?? {};
    return [{ role: reservations.at(-1)?.role ?? role ?? "*", id, containerPath, readOnly: mode === "RO" }];
  });
}

/** Returns a function that gives the size of a persistent volume among the resources, in MB. */
export function volumeSizes(resources: readonly Resource[]) {
  const sizes = new Map<string, number | undefined>();
  for (const resource of resources)
    for (const { role, id } of volumeUses([resource])) sizes.set(`${role} ${id}`, resource.scalar?.value);
  return ({ role, id }: AgentVolume) => sizes.get(`${role} ${id}`);
}

/** Rounds to thousandths, as the master's accounting does. */
function hasSize({ type, scalar }: Resource): boolean {
  return type === "SCALAR" && Math.round((scalar?.value ?? 0) * 1_000) > 0;
}

/** Returns the validation error, or null. An absolute container path requires an image. */
export function validateVolumeUses(
  uses: readonly Pick<VolumeUse, "id" | "containerPath">[],
  hasImage: boolean,
): string | null {
  const targets = new Set<string>();
  for (const { id, containerPath } of uses) {
    const target = normalizeTarget(containerPath);
    if (target === null) {
      return `The container_path "${containerPath}" of persistent volume "${id}" is not a path within the container`;
    }
    if (target.startsWith("/") && !hasImage) {
      return `The container_path "${containerPath}" of persistent volume "${id}" is absolute, which needs an image`;
    }
    for (const other of targets) {
      const conflict = `The container_path "${containerPath}" of persistent volume "${id}" conflicts with another volume`;
      if (target === other) return conflict;
      // A plain process gets symlinks, and the inner one would become part of the outer volume's data.
      if (!hasImage && (isAtOrBelow(target, other) || isAtOrBelow(other, target)))
        return `${conflict}: only a task with an image can mount one volume inside another`;
    }
    targets.add(target);
  }
  return null;
}
