// Names the directories that an agent has outside its work directory, so that agents on one host share none.
import { createHash } from "node:crypto";
import { resolve } from "node:path";

/** It must not change between releases, because an upgraded agent finds its mounts by it. */
export function pathDigest(path: string): string {
  return createHash("sha256").update(resolve(path)).digest("hex").slice(0, 12);
}
