// What a prune may delete. It never touches the backups of a volume that was removed or has no policy.
import type { RetentionGroup } from "../../contract/backups/frames.ts";
import { VOLUME_TAG } from "../../contract/backups/tags.ts";
import { MASTER_BACKUP_TAG } from "../../contract/backups/views.ts";
import { BACKUP_POLICY_DEFAULT } from "../../kernel/volumes/backup-policy.ts";
import type { ClusterState } from "../../state/model.ts";
import { seriesOf } from "./tags.ts";

/** In a damaged repository, the backups that a retention would delete may be the only good ones. */
export function retentionGroups(state: ClusterState): readonly RetentionGroup[] {
  if (state.backupRepository?.damage !== undefined) return [];
  const byRules = new Map<string, RetentionGroup & { readonly series: string[] }>();
  for (const volume of state.namedVolumes.values()) {
    const { keep } = volume.backups?.policy ?? {};
    if (keep === undefined) continue;
    const group = byRules.get(JSON.stringify(keep)) ?? { tag: VOLUME_TAG, series: [], keep };
    byRules.set(JSON.stringify(keep), group);
    group.series.push(seriesOf(state, volume));
  }
  const groups = [...byRules.values()];
  const masters = {
    tag: `${MASTER_BACKUP_TAG},cluster=${state.clusterId}`,
    series: [],
    keep: BACKUP_POLICY_DEFAULT.keep,
  };
  return state.backupRepository?.hasMasters === true ? [...groups, masters] : groups;
}

/** restic orders backups by the agents' clocks, so it may not take a volume's newest for the newest. */
export function keptBackupIds(state: ClusterState): readonly string[] {
  return [...state.namedVolumes.values()]
    .flatMap(({ backups }) => [backups?.newest, backups?.drop])
    .flatMap((each) => each?.backupId ?? []);
}
