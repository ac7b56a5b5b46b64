// Where the agent mounts Ceph volumes. No local volume is in that directory, and nothing removes it recursively.

/** `Volumes.absolute` resolves it to a directory outside the work directory. */
export const RBD_DIRECTORY = "volumes/rbd";

export function rbdPath(image: string): string {
  return `${RBD_DIRECTORY}/${image}`;
}

/** For an absolute path. */
export function isRbdMountPoint(path: string): boolean {
  return /\/rbd\/[^/]+$/.test(path);
}

export function isInRbdVolume(path: string): boolean {
  return /\/rbd\/[^/]+\/data(?:\/|$)/.test(path);
}
