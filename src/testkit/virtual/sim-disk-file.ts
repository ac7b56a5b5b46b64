// An open file on the simulated disk.

import type { DiskFile, Random } from "../../kernel/ports.ts";
import { below } from "../../kernel/random.ts";
import type { SimFile } from "./sim-file.ts";
import { SIM_SECTOR_BYTES } from "./sim-file.ts";

export type DiskOperation =
  | "list"
  | "read"
  | "open"
  | "rename"
  | "remove"
  | "makeDirectory"
  | "syncDirectory"
  | "size"
  | "write"
  | "truncate"
  | "sync"
  | "close";

/** A disk operation, split into the effect at its start and the effect at its completion. */
export interface Step<Value> {
  readonly operation: DiskOperation;
  readonly path: string;
  /** Returns the error code if the operation must fail. */
  readonly errorCode?: () => string | undefined;
  readonly start?: () => void;
  /** Runs instead of `start` if the operation fails. */
  readonly fail?: () => void;
  readonly complete: () => Value;
}

/** Executes steps on behalf of one process. */
export type Run = <Value>(step: Step<Value>) => Promise<Value>;

export interface OpenedSimFile {
  readonly run: Run;
  readonly random: Random;
  readonly path: string;
  readonly file: SimFile;
  /** False if the disk acknowledges syncs without making anything durable. */
  readonly honorsSyncs: () => boolean;
  /** True if the disk has space for the file to grow to that size. */
  readonly hasSpace: (size: number) => boolean;
}

export function openSimFile({ run, random, path, file, honorsSyncs, hasSpace }: OpenedSimFile): DiskFile {
  const noop = (): void => undefined;
  return {
    size: () => run({ operation: "size", path, complete: () => file.size }),
    read: (offset, length) => run({ operation: "read", path, complete: () => file.read(offset, length) }),
    write: (offset, bytes) =>
      run({
        operation: "write",
        path,
        errorCode: () => (hasSpace(offset + bytes.length) ? undefined : "ENOSPC"),
        start: () => file.write(offset, bytes),
        fail: () => writeSome(file, random, offset, bytes),
        complete: noop,
      }),
    truncate: (size) =>
      run({ operation: "truncate", path, start: () => file.truncate(size), complete: noop }),
    sync: () => {
      const mark = file.mark();
      return run({
        operation: "sync",
        path,
        fail: () => file.syncFailed(mark),
        complete: () => {
          if (honorsSyncs()) file.synced(mark);
        },
      });
    },
    close: () => run({ operation: "close", path, complete: noop }),
  };
}

/** A failed write may have written some of its leading sectors. */
function writeSome(file: SimFile, random: Random, offset: number, bytes: Uint8Array): void {
  const length = SIM_SECTOR_BYTES * below(random, Math.ceil(bytes.length / SIM_SECTOR_BYTES));
  if (length > 0) file.write(offset, bytes.subarray(0, length));
}
