// Chooses the backup to restore or verify. It never takes an older backup in place of one that it cannot use.
import type { SnapshotListing } from "../../contract/backups/frames.ts";
import type { VolumeBackupInfo, VolumeBackupListing } from "../../contract/backups/views.ts";
import { partition } from "../../kernel/lists.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";
import { backupTimeText, damagedSnapshotsText } from "../../kernel/volumes/backup-texts.ts";
import type { ClusterState } from "../../state/model.ts";
import { backupOf } from "./tags.ts";

export type Listing = Required<VolumeBackupListing>;

export interface Selection {
  /** Of the volume. */
  readonly name: string;
  readonly id?: string | undefined;
  readonly at?: number | undefined;
  /** The masters' record of the volume's newest backup, from before the repository was listed. */
  readonly newest: { readonly backupId: string; readonly at: number } | undefined;
  /** The command that selects a backup when its ID is appended. */
  readonly command: string;
  readonly wallMs: number;
}

interface Refusal {
  readonly status: 404 | 409;
  readonly message: string;
}

export function listingOf(
  state: ClusterState,
  { snapshots, unpaired, unreadableIds }: SnapshotListing,
  isListed: (backup: VolumeBackupInfo) => boolean,
): Listing {
  const damagedIds = new Set(state.backupRepository?.damage?.backupIds);
  const listed = (some: typeof snapshots) => some.map((each) => backupOf(state, each)).filter(isListed);
  const [marked, backups] = partition(listed(snapshots), ({ id }) => damagedIds.has(id));
  return { backups, damaged: [...marked, ...listed(unpaired)].sort((a, b) => a.at - b.at), unreadableIds };
}

export function selectBackup(listing: Listing, selection: Selection): Result<VolumeBackupInfo, Refusal> {
  const { name, at = Infinity, command, wallMs } = selection;
  const id = selection.id?.trim().toLowerCase();
  // A backup that counts as damaged may still restore, so the user may try it.
  const candidates = [...listing.backups, ...(id === undefined ? [] : listing.damaged)];
  const chosen = candidates.findLast((each) => each.at <= at && (id?.startsWith(each.id) ?? true));
  const doubt = id === undefined ? whyNotLatest(listing, selection, chosen) : undefined;
  if (chosen === undefined) {
    const oldest = listing.backups[0];
    const which = id ?? (oldest && `that old: its oldest is from ${formatTimestamp(oldest.at)}`);
    const absence = `Volume "${name}" has no backup${which ? ` ${which}` : doubt ? " that is intact" : ""}`;
    return err({ status: 404, message: doubt === undefined ? absence : `${absence}. ${doubt}` });
  }
  if (doubt === undefined) return ok(chosen);
  const remedy = `The last intact backup is ${chosen.id} ${backupTimeText(chosen.at, wallMs)}. To use it, run \`${command} ${chosen.id}\``;
  return err({ status: 409, message: `${doubt}. ${remedy}` });
}

function whyNotLatest(
  { backups, damaged, unreadableIds }: Listing,
  { name, at = Infinity, newest, wallMs }: Selection,
  chosen: VolumeBackupInfo | undefined,
): string | undefined {
  const isSkipped = (backup: { readonly at: number }) => backup.at > (chosen?.at ?? 0) && backup.at <= at;
  const subject = (id: string, time: number) =>
    `Backup ${id} of volume "${name}" ${backupTimeText(time, wallMs)}`;
  const skipped = damaged.findLast(isSkipped);
  if (skipped !== undefined) return `${subject(skipped.id, skipped.at)} is damaged`;
  if (newest !== undefined && newest.backupId === chosen?.id) return undefined;
  if (newest !== undefined && isSkipped(newest) && !backups.some(({ id }) => id === newest.backupId))
    return `${subject(newest.backupId, newest.at)} is damaged, or missing from the repository`;
  const unknown = unreadableIds.filter((id) => !damaged.some((each) => each.id === id));
  return unknown.length === 0
    ? undefined
    : `A later backup of volume "${name}" may be damaged, because ${damagedSnapshotsText(unknown)}`;
}
