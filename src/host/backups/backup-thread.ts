// Writes one backup and exits, so that its checksums and copies delay neither the main thread nor Raft.
import { workerData } from "node:worker_threads";
import { type BackupRequest, writeBackup } from "./write-backup.ts";

await writeBackup(workerData as BackupRequest);
