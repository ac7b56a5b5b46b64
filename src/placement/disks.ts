// Chooses the unreserved disks on which a task's new persistent volumes are created.
import { err, ok, type Result } from "../kernel/result.ts";
import type { MatchText } from "./constraints/evaluate.ts";
import type { RoomRefusal } from "./refusal.ts";
import { parseMeta } from "./resources/metadata.ts";
import { type Resource, type Resources, scalarOf, without } from "./resources/resources.ts";

/** Marathon's description of a persistent volume. Sizes are in MB. */
export interface DiskNeeds {
  readonly type?: "root" | "path" | "mount";
  readonly size: number;
  /** A volume takes the whole of a MOUNT disk, which may be at most this large. */
  readonly maxSize?: number;
  readonly profileName?: string;
  /** Each is `path`, LIKE or UNLIKE, and a regex. */
  readonly constraints?: readonly (readonly (string | undefined)[])[];
}

const SOURCE_TYPES = { root: undefined, path: "PATH", mount: "MOUNT" } as const;

/** Returns a part of the room for each volume. */
export function selectDisks(
  volumes: readonly DiskNeeds[],
  room: Resources,
  matches: MatchText,
): Result<readonly Resource[], RoomRefusal> {
  const disks: Resource[] = [];
  let left = room;
  for (const volume of volumes) {
    const { type = "root", size, maxSize = Number.POSITIVE_INFINITY } = volume;
    const needed = Math.round(size * 1_000);
    const disk = left.find((each) => {
      const available = scalarOf([each], "disk");
      const hasSize = available >= needed && (type !== "mount" || available <= maxSize * 1_000);
      return each.name === "disk" && hasSize && suitsDisk(volume, each.meta, matches);
    });
    if (disk === undefined) return err({ kind: "volume-disk", type, needed });
    const part: Resource = type === "mount" ? disk : { ...disk, value: { kind: "scalar", millis: needed } };
    disks.push(part);
    left = without(left, [part]);
  }
  return ok(disks);
}

export function isOnRootDisk(volume: DiskNeeds, matches: MatchText): boolean {
  return suitsDisk(volume, "", matches);
}

function suitsDisk(
  { type = "root", profileName, constraints = [] }: DiskNeeds,
  meta: string,
  matches: MatchText,
): boolean {
  const { disk: { source, persistence } = {}, reservations, shared, revocable } = parseMeta(meta);
  if ((persistence ?? reservations ?? shared ?? revocable) !== undefined) return false;
  if (source?.type !== SOURCE_TYPES[type] || source?.profile !== profileName) return false;
  const path = source?.path?.root ?? source?.mount?.root ?? "";
  return constraints.every(
    ([field, operator, regex = ""]) => field === "path" && matches(regex, path) === (operator === "LIKE"),
  );
}
