// A wall clock that never jumps, for durations on an agent such as grace periods and sandbox ages. It starts at the
// wall time and advances monotonically. It survives agent restarts and is reset by a reboot.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceUnlessFull } from "../../agents/runtimes/state-file.ts";

const FILE = "steady-clock.json";

interface SavedOffset {
  readonly bootId: string;
  /** The offset from the time since boot. Milliseconds. */
  readonly aheadMs: number;
}

/**
 * @param directory where the offset is persisted
 * @param bootId null if unavailable, in which case the clock is reset with each process
 * @returns a function that returns milliseconds since the epoch
 */
export async function openSteadyClock(directory: string, bootId: string | null): Promise<() => number> {
  const saved = await read(join(directory, FILE));
  const isSameBoot = bootId !== null && saved?.bootId === bootId;
  const aheadMs = isSameBoot ? saved.aheadMs : Date.now() - sinceBootMs();
  if (!isSameBoot && bootId !== null)
    await replaceUnlessFull(join(directory, FILE), JSON.stringify({ bootId, aheadMs }));
  return () => sinceBootMs() + aheadMs;
}

/** The Linux monotonic clock, which all processes share. */
function sinceBootMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** Returns undefined if the file is missing or invalid. Losing the offset is harmless. */
async function read(path: string): Promise<SavedOffset | undefined> {
  try {
    const { bootId, aheadMs } = JSON.parse(await readFile(path, "utf8")) as Partial<SavedOffset>;
    const isValid = typeof bootId === "string" && Number.isSafeInteger(aheadMs);
    return isValid ? { bootId, aheadMs: aheadMs as number } : undefined;
  } catch {
    return undefined;
  }
}
