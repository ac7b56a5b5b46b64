// The files of the history cache. Their names encode each segment's index and time range.
import type { Disk } from "../../kernel/ports.ts";
import { FORMAT_VERSION } from "../../state/format.ts";

/** The metadata in a segment's file name. */
export interface CachedSegment {
  readonly first: number;
  readonly last: number;
  /** The minimum and maximum wall time of the entries. Ranges can overlap if a clock was set back. */
  readonly wallMin: number;
  readonly wallMax: number;
  readonly suffix: string;
}

/** The files of a segment, in the order of eviction. `entries` includes the anchor, and is by far the largest. */
export const PARTS = ["entries", "marks", "summary"] as const;
export type Part = (typeof PARTS)[number];

/** The file format. Segments in another format are deleted and rebuilt. */
const FORMAT = `stretch-5-${FORMAT_VERSION}`;
const SUMMARY_NAME =
  /^([0-9a-f]{14})-([0-9a-f]{14})-([0-9a-f]{12})-([0-9a-f]{12})\.([a-z0-9-]+)(\.[a-z]+)\.summary$/;

/** The names sort in log order. */
export function fileName({ first, last, wallMin, wallMax, suffix }: CachedSegment, part: Part): string {
  const [a, b] = [first, last].map((number) => number.toString(16).padStart(14, "0"));
  const [c, d] = [wallMin, wallMax].map((number) => number.toString(16).padStart(12, "0"));
  return `${a}-${b}-${c}-${d}.${FORMAT}${suffix}.${part}`;
}

/** Every segment has a summary file, which eviction empties but does not remove. */
export function parseSummaryName(name: string): CachedSegment | null {
  const found = SUMMARY_NAME.exec(name);
  if (found === null || found[5] !== FORMAT) return null;
  const [first = 0, last = 0, wallMin = 0, wallMax = 0] = found.slice(1, 5).map((text) => parseInt(text, 16));
  return { first, last, wallMin, wallMax, suffix: found[6] ?? "" };
}

/** Writes atomically but without fsync: lost files are rebuilt. */
export async function writeAtomically(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const tempName = `${name}.draft`;
  await disk.remove(tempName);
  const file = await disk.open(tempName);
  try {
    await file.write(0, bytes);
  } finally {
    await file.close();
  }
  await disk.rename(tempName, name);
}

export async function sizeOf(disk: Disk, name: string): Promise<number> {
  const file = await disk.open(name);
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
