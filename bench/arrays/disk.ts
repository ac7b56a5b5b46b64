// Measures the temporary directory's disk, because a CPU waits for about ten syncs between two tasks.
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const SYNCS = 100;
const BLOCK_BYTES = 4_096;

/** The mean time to overwrite a block and sync it. */
export async function measureSyncMs(): Promise<number> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-bench-sync-"));
  const file = await open(join(directory, "file"), "w");
  try {
    await file.write(new Uint8Array(SYNCS * BLOCK_BYTES));
    await file.sync();
    const startedAt = performance.now();
    for (let i = 0; i < SYNCS; i++) {
      await file.write(new Uint8Array(BLOCK_BYTES).fill(1), 0, BLOCK_BYTES, i * BLOCK_BYTES);
      await file.datasync();
    }
    return (performance.now() - startedAt) / SYNCS;
  } finally {
    await file.close();
    await rm(directory, { recursive: true });
  }
}
