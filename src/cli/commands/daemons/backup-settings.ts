// The master's settings for scheduled backups.
import { relative } from "node:path";
import { BACKUP_COUNT_DEFAULT, BACKUP_INTERVAL_SECONDS_DEFAULT } from "../../../host/backups/limits.ts";
import type { BackupSettings } from "../../../host/backups/schedule.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";

export type BackupFlags = FlagsOf<typeof backupSettings>;

export const backupSettings = [
  {
    flags: "--backup-dir <path>",
    description:
      "directory for scheduled backups of the log, outside the data directory; copy them off the machine",
    defaultText: "no scheduled backups",
  },
  {
    flags: "--backup-interval <seconds>",
    description: "time between scheduled backups",
    default: BACKUP_INTERVAL_SECONDS_DEFAULT,
    parse: wholeNumber(1, 10_000_000),
  },
  {
    flags: "--backup-count <n>",
    description: "number of scheduled backups to retain",
    default: BACKUP_COUNT_DEFAULT,
    parse: wholeNumber(1, 100_000),
  },
] as const satisfies readonly Setting[];

export function toBackupSettings(flags: BackupFlags & { readonly dataDir: string }): BackupSettings | null {
  const { backupDir: directory, backupInterval, backupCount: count, dataDir } = flags;
  if (!directory) return null;
  if (relative(dataDir, directory).split("/")[0] !== "..")
    throw new Error(
      "--backup-dir must be outside --data-dir, because a restore needs an empty data directory",
    );
  return { directory, intervalMs: backupInterval * 1_000, count };
}
