// Measures log throughput on the local disk (MiB, entries and syncs per second) for several entry sizes and concurrency
// levels, with the disk's raw fdatasync rate as a baseline.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { asIndex, asTerm } from "../../src/kernel/ids.ts";
import type { Disk, DiskFile } from "../../src/kernel/ports.ts";
import type { Log } from "../../src/log/index.ts";
import { openLog } from "../../src/log/index.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { type Cell, rate, reference } from "../suite/table.ts";

interface Case {
  readonly entryBytes: number;
  readonly inFlight: number;
  readonly preallocateBytes: number;
}

interface Tally {
  syncs: number;
}

const mebibyte = 1024 * 1024;
const { dir, seconds } = parseOptions(
  "Measures appends and syncs of the log, beside the disk's own sync rate.",
  {
    dir: [tmpdir(), "a directory on the disk to measure"],
    seconds: [0.5, "duration of each case"],
  },
);

function counting(disk: Disk, tally: Tally): Disk {
  const count = (file: DiskFile): DiskFile => ({
    ...file,
    ...(file.writeDurably && {
      async writeDurably(offset, bytes) {
        tally.syncs += 1;
        await file.writeDurably?.(offset, bytes);
      },
    }),
    sync: () => {
      tally.syncs += 1;
      return file.sync();
    },
  });
  return { ...disk, open: async (path) => count(await disk.open(path)) };
}

/** Keeps `inFlight` single-entry appends pending until the time is up. Returns the number of durable entries. */
async function drive(log: Log, { entryBytes, inFlight }: Case): Promise<number> {
  const payload = new Uint8Array(entryBytes).map((_, at) => at * 31 + 7);
  const end = performance.now() + seconds * 1000;
  let next = 1;
  async function writer(): Promise<void> {
    while (performance.now() < end) {
      await log.append({ entries: [{ index: asIndex(next++), term: asTerm(1), payload }] });
    }
  }
  await Promise.all(Array.from({ length: inFlight }, writer));
  return next - 1;
}

async function measure(each: Case): Promise<readonly Cell[]> {
  const root = await mkdtemp(join(dir, "tepui-bench-log-"));
  const tally: Tally = { syncs: 0 };
  try {
    const limits = { preallocateBytes: each.preallocateBytes };
    const { log } = await openLog({ disk: counting(createNodeDisk(root), tally), directory: "log", limits });
    tally.syncs = 0;
    const start = performance.now();
    const entries = await drive(log, each);
    const took = (performance.now() - start) / 1000;
    await log.close();
    const payload = (entries * each.entryBytes) / mebibyte / took;
    const label = `${each.entryBytes.toLocaleString("en")} B, ${each.inFlight.toLocaleString("en")} in flight`;
    const file = each.preallocateBytes > 0 ? "preallocated" : "growing";
    return [label, file, rate(entries / took), rate(payload), reference(tally.syncs / took)];
  } finally {
    await rm(root, { recursive: true });
  }
}

/** How file space is preallocated: not at all, as a sparse hole, or by writing zeros. */
type Preallocation = "growing" | "sparse" | "preallocated";

/** The disk's baseline: the rate of one writer that syncs after every 4 KiB. */
async function rawSyncs(preallocation: Preallocation): Promise<number> {
  const root = await mkdtemp(join(dir, "tepui-bench-raw-"));
  try {
    const file = await createNodeDisk(root).open("raw");
    const page = new Uint8Array(4096).fill(1);
    const start = performance.now();
    let count = 0;
    for (; performance.now() - start < seconds * 1000; count++) {
      const at = count * page.length;
      if (at % mebibyte === 0 && preallocation === "sparse") await file.truncate(at + mebibyte);
      if (at % mebibyte === 0 && preallocation === "preallocated")
        await file.write(at, new Uint8Array(mebibyte));
      await file.write(at, page);
      await file.sync();
    }
    await file.close();
    return count / seconds;
  } finally {
    await rm(root, { recursive: true });
  }
}

const rows: (readonly Cell[])[] = [];
for (const file of ["growing", "sparse", "preallocated"] as const)
  rows.push(["4 KiB without the log", file, "", "", reference(await rawSyncs(file))]);
rows.push(await measure({ entryBytes: 1_000, inFlight: 1, preallocateBytes: 0 }));
for (const [entryBytes, inFlight] of [
  [1_000, 1],
  [1_000, 64],
  [1_000, 1_000],
  [65_536, 64],
] as const)
  rows.push(await measure({ entryBytes, inFlight, preallocateBytes: mebibyte }));
report({ id: "log", columns: ["Entries", "File", "Entries/s", "MiB/s", "Syncs/s"], rows });
