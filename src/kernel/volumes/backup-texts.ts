// Sentences about backups that the problem list and the CLI share.
import { formatSpan } from "../text/span.ts";
import { formatTimestamp } from "../timestamps.ts";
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

const FILES_NAMED_MAX = 3;

export function damagedSnapshotsText(ids: readonly string[]): string {
  const files = ids.slice(0, FILES_NAMED_MAX).map((id) => `snapshots/${id}*`);
  const more = ids.length > files.length ? ` and ${ids.length - files.length} more` : "";
  return `restic can neither read nor delete ${files.join(", ")}${more} in the repository: an admin must replace or delete ${ids.length === 1 ? "that file" : "those files"}`;
}

/** @param wallMs without it, the text has no age, and so stays true when it is stored */
export function backupTimeText(at: number, wallMs?: number): string {
  const age = wallMs === undefined ? "" : ` (${formatSpan(wallMs - at)} old)`;
  return `from ${formatTimestamp(at)}${age}`;
}
