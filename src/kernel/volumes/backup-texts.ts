// Sentences about backups that the problem list and the CLI share.
import type { BackupSize } from "./backup-policy.ts";

const BYTE_UNITS = ["B", "KB", "MB", "GB", "TB"];

export function formatSize(bytes: number): string {
  const unit = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), BYTE_UNITS.length - 1);
  return `${Number((bytes / 1_024 ** unit).toFixed(1))} ${BYTE_UNITS[unit]}`;
}

export function sizeDropText(name: string, drop: BackupSize & { readonly bytesAfter: number }): string {
  const sizes = `from ${formatSize(drop.bytes)} to ${formatSize(drop.bytesAfter)}`;
  return `Volume ${name} shrank ${sizes}, so backup ${drop.backupId} from before is kept. Restore it with --id, or run tepui volume backup ${name} --accept-size.`;
}
