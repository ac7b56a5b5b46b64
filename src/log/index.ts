// The public interface of the write-ahead log (WAL) and its snapshots. The format is in docs/internals/log-format.md.
export type { ArchiveOptions } from "./archive/archive.ts";
export { GAP_FILE } from "./archive/gap.ts";
export type { ArchiveHealth } from "./archive/health.ts";
export { ChunkCompressor, type Compressor, decompressChunks } from "./compression.ts";
export { crc32c } from "./crc32c.ts";
export { LogCorruptionError, LogIoError } from "./errors.ts";
export { HARD_STATE_FILE_NAME, readHardStateFile } from "./hard-state-file.ts";
export type { LogLimits } from "./limits.ts";
export type { Log } from "./log.ts";
export { type CorruptLog, type OpenedLog, openLog, type RepairChoice } from "./open.ts";
export { type LogRecord, listAllSnapshots, openSnapshot, type ReadOptions, readLog } from "./read-log.ts";
export { createSerialQueue } from "./serial-queue.ts";
export { SnapshotReader } from "./snapshots/reader.ts";
export type { HardState, LogEntry, LogPoint, SnapshotMeta } from "./types.ts";
export type { LogWriteStats } from "./wal/segment-writer.ts";
