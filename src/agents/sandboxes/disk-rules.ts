// Decides whom to stop after a namespace's disk usage was measured. Over the limit of a volume or of the namespace, only
// growth is an offense, so that tasks can still read and delete data.
import { limitMessage } from "../../access/maxima.ts";
import type { VolumeRecord } from "../checkpoints/records.ts";
import { DISK_GROWTH_BYTES_MIN, VOLUME_FULL_FRACTION } from "../limits.ts";
import { type Consumer, MEBIBYTE, type Writer } from "./disk-consumers.ts";

export interface Measured extends Consumer {
  readonly bytes: number;
  /** The lowest usage since the last round in which it was within its limits or was stopped. */
  readonly floorBytes: number;
}

export interface DiskRules {
  readonly namespace: string;
  /** The namespace's limit `disk`. */
  readonly totalMb: number | undefined;
  readonly enforcesSizes: boolean;
}

export interface Verdict {
  /** No reason means that a container has exceeded its own allocation. */
  readonly stops: readonly { readonly writer: Writer; readonly reason?: string }[];
  /** What counts toward the namespace's limit. */
  readonly totalBytes: number;
  /** A volume or the namespace is over its limit. */
  readonly isOver: boolean;
  /** For the next round, by key. */
  readonly floors: ReadonlyMap<string, number>;
}

export function judge(all: readonly Measured[], rules: DiskRules): Verdict {
  const totalBytes = all.reduce((sum, each) => sum + excessOf(each), 0);
  const isTotalOver = totalBytes > (rules.totalMb ?? Number.POSITIVE_INFINITY) * MEBIBYTE;
  const oversized = all.filter((each) => rules.enforcesSizes && each.sizeMb > 0 && excessOf(each) > 0);
  const offenders = new Map<Measured, string | undefined>();
  for (const each of oversized) {
    if (each.volume === undefined) offenders.set(each, undefined);
    else if (isGrowing(each))
      offenders.set(
        each,
        volumeMessage(each.volume, `holds ${Math.ceil(each.bytes / MEBIBYTE)} MB, more than`),
      );
  }
  // One at a time, because the removal of a container's layer may leave room for the others.
  const [worst] = all
    .filter((each) => excessOf(each) > 0 && isGrowing(each))
    .sort((a, b) => growthOf(b) - growthOf(a));
  if (isTotalOver && worst !== undefined && !offenders.has(worst))
    offenders.set(worst, namespaceDiskMessage(rules.namespace, rules.totalMb ?? 0));
  const keepsFloor = (each: Measured) =>
    (isTotalOver || oversized.includes(each)) && each.writers.length > 0 && !offenders.has(each);
  return {
    stops: [...offenders].flatMap(([{ writers }, reason]) =>
      writers.map((writer) => ({ writer, ...(reason && { reason }) })),
    ),
    totalBytes,
    isOver: isTotalOver || oversized.some(({ volume }) => volume !== undefined),
    floors: new Map(
      all.map((each) => [each.key, keepsFloor(each) ? Math.min(each.floorBytes, each.bytes) : each.bytes]),
    ),
  };
}

/** A file system refuses writes a little before the limit. */
export function isFull({ bytes, sizeMb }: Measured): boolean {
  return sizeMb > 0 && bytes >= sizeMb * MEBIBYTE * VOLUME_FULL_FRACTION;
}

function excessOf({ bytes, sizeMb }: Measured): number {
  return Math.max(0, bytes - sizeMb * MEBIBYTE);
}

function growthOf({ bytes, floorBytes }: Measured): number {
  return bytes - floorBytes;
}

function isGrowing(measured: Measured): boolean {
  return measured.writers.length > 0 && growthOf(measured) >= DISK_GROWTH_BYTES_MIN;
}

/** @param relation of the volume's contents to its size, such as "has reached" */
export function volumeMessage(volume: VolumeRecord, relation: string): string {
  const name = volume.named?.name;
  const usage = `${relation} its size of ${volume.limitMb} MB. Delete data from it`;
  return name === undefined
    ? `Persistent volume "${volume.identity.id}" ${usage}, or replace it with a larger one`
    : `Volume "${name}" ${usage}, or run: tepui volume resize ${name} SIZE`;
}

export function namespaceDiskMessage(namespace: string, megabytes: number): string {
  return limitMessage(
    namespace,
    "disk",
    megabytes,
    "Remove stopped containers, delete data from volumes or give them a size",
  );
}
