// What a prune may delete. It never touches the backups of a volume that was removed or has no policy.
import type { RetentionGroup } from "../../contract/backups/frames.ts";
import { MASTER_BACKUP_TAG } from "../../contract/backups/views.ts";
import { BACKUP_POLICY_DEFAULT } from "../../kernel/volumes/backup-policy.ts";
import type { ClusterState } from "../../state/model.ts";
import { seriesOf, VOLUME_TAG } from "./tags.ts";

export function retentionGroups(state: ClusterState): readonly RetentionGroup[] {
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
