// The tags of restic's snapshots. A backup is two snapshots: its data, and a record that the agent adds once it knows
// that the data is complete. restic saves incomplete snapshots too, and can neither retag nor delete one while another
// backup runs. Before log format 12, the data's snapshot had the record's tags.

/** Of a record. */
export const VOLUME_TAG = "tepui-volume";
/** Of a backup's data. Without a record, it is no backup. */
export const DATA_TAG = "tepui-data";
/** Of the copy that precedes a pause. */
export const PRECOPY_TAG = "tepui-precopy";

/** As restic shows the ID of a snapshot. */
export const BACKUP_ID_CHARACTERS = 8;

interface Tagged {
  readonly id: string;
  readonly tags: readonly string[];
}

export function tagValue({ tags }: Tagged, key: string): string | undefined {
  return tags.find((tag) => tag.startsWith(`${key}=`))?.slice(key.length + 1);
}

export function numberTag(snapshot: Tagged, key: string): number | undefined {
  const value = tagValue(snapshot, key) ?? "";
  return /^\d{1,15}$/.test(value) ? Number(value) : undefined;
}

/** A backup has the ID of its data's snapshot, so restic alone can restore it. */
export function backupIdOf(snapshot: Tagged): string {
  return tagValue(snapshot, "data") ?? snapshot.id.slice(0, BACKUP_ID_CHARACTERS);
}
