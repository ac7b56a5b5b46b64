// The public interface of the write-ahead log (WAL) and its snapshots. The format is in docs/internals/log-format.md.
export type { ArchiveOptions } from "./archive.ts";
export type { ArchiveHealth } from "./archive-health.ts";
export { crc32c } from "./crc32c.ts";
export { LogCorruptionError, LogIoError } from "./errors.ts";
export { HARD_STATE_FILE_NAME, readHardStateFile } from "./hard-state-file.ts";
export type { LogLimits } from "./limits.ts";
export type { Log } from "./log.ts";
export { type CorruptLog, type OpenedLog, openLog, type RepairChoice } from "./open.ts";
export { ChunkCompressor, type Compressor, decompressChunks } from "./packed.ts";
export { type LogRecord, openSnapshot, type ReadOptions, readLog } from "./read-log.ts";
export type { LogWriteStats } from "./segment-writer.ts";
export { SnapshotReader } from "./snapshot-reader.ts";
export type { HardState, LogEntry, LogPoint, SnapshotMeta } from "./types.ts";
