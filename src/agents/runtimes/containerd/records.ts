// The containerd runtime's own record of each container's lifecycle stage and exit status; all other state is in
// containerd. Each container has one small file that is overwritten in place, so that its exit can be recorded on a
// full disk.
import { constants } from "node:fs";
import { mkdir, open, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import { orElse } from "../../expected-errors.ts";
import type { OutOfMemory } from "../../runtime.ts";

export type LifecycleRecord =
  /** The container has not started, although containerd may already have resources for it. */
  | { readonly stage: "preparing" }
  /** The stage is unknown: the file is empty after a power loss, or because an agent of version 0.1.0 created it. */
  | { readonly stage: "launching" }
  /** Running or about to start. */
  | { readonly stage: "running"; readonly pid: number; readonly group?: ContainerId }
  | {
      readonly stage: "ended";
      readonly pid: number;
      readonly waitStatus: number;
      readonly outOfMemory: OutOfMemory;
      readonly peakMemoryBytes?: number;
      readonly isUnseen?: true;
    };

export interface RecordStore {
  /** Returns false if a record with this ID already exists. */
  create(id: ContainerId): Promise<boolean>;
  write(id: ContainerId, record: LifecycleRecord): Promise<void>;
  /** Updates the record only if it still exists, since the container may be removed concurrently. */
  complete(id: ContainerId, record: LifecycleRecord): Promise<void>;
  read(id: ContainerId): Promise<LifecycleRecord | undefined>;
  remove(id: ContainerId): Promise<void>;
  list(): Promise<readonly ContainerId[]>;
}

const SUFFIX = ".json";
/** Records are padded with spaces to this length. It is less than a disk sector, so writes are atomic. */
const RECORD_BYTES = 128;

/** @param directory absolute path; created if missing */
export async function openRecordStore(directory: string): Promise<RecordStore> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const pathOf = (id: ContainerId) => join(directory, `${id}${SUFFIX}`);
  return {
    create: (id) => createRecord(pathOf(id)),
    write: (id, record) => writeRecord(pathOf(id), constants.O_RDWR | constants.O_CREAT, record),
    complete: (id, record) =>
      writeRecord(pathOf(id), constants.O_RDWR, record).catch(orElse(undefined, "ENOENT")),
    read: (id) => readRecord(pathOf(id)),
    remove: (id) => rm(pathOf(id), { force: true }),
    list: async () =>
      (await readdir(directory))
        .filter((name) => name.endsWith(SUFFIX))
        .map((name) => asId<ContainerId>(name.slice(0, -SUFFIX.length))),
  };
}

async function createRecord(path: string): Promise<boolean> {
  const flags = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL;
  return await writeRecord(path, flags, { stage: "preparing" }).then(() => true, orElse(false, "EEXIST"));
}

async function writeRecord(path: string, flags: number, record: LifecycleRecord): Promise<void> {
  await using file = await open(path, flags, 0o600);
  await file.write(JSON.stringify(record).padEnd(RECORD_BYTES), 0);
}

async function readRecord(path: string): Promise<LifecycleRecord | undefined> {
  // After a power loss, the file may be empty or contain zeros.
  const text = (await readFile(path, "utf8").catch(orElse(undefined, "ENOENT")))?.replaceAll("\0", "");
  if (text === undefined) return undefined;
  return text === "" ? { stage: "launching" } : (JSON.parse(text) as LifecycleRecord);
}
