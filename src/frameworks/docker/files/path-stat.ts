// The header that describes a path in a container. Its mode has the bits of Go's `os.FileMode`.
import { constants } from "node:fs";
import type { PathStat } from "../../../contract/layers/api.ts";

const TYPE_BITS: Readonly<Record<number, number>> = {
  [constants.S_IFDIR]: 2 ** 31,
  [constants.S_IFLNK]: 2 ** 27,
  [constants.S_IFBLK]: 2 ** 26,
  [constants.S_IFCHR]: 2 ** 26 + 2 ** 21,
  [constants.S_IFIFO]: 2 ** 25,
  [constants.S_IFSOCK]: 2 ** 24,
};

/** Setuid, setgid and sticky. */
const SPECIAL_BITS = [
  [0o4000, 2 ** 23],
  [0o2000, 2 ** 22],
  [0o1000, 2 ** 20],
] as const;

export function pathStatHeader(stat: PathStat): Readonly<Record<string, string>> {
  const special = SPECIAL_BITS.reduce((sum, [unix, go]) => sum + (stat.mode & unix ? go : 0), 0);
  const mode = (TYPE_BITS[stat.mode & constants.S_IFMT] ?? 0) + special + (stat.mode & 0o777);
  const json = JSON.stringify({ ...stat, mode, mtime: stat.mtime.replace(/\.?0*Z$/, "Z") });
  return { "X-Docker-Container-Path-Stat": Buffer.from(json).toString("base64") };
}
