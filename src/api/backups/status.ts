// The response with the state of a volume's backups, verification and restore.

import type { VolumeBackupStatus } from "../../contract/backups/views.ts";
import { describeSkips } from "../../kernel/declarations/skips.ts";
import { isUnused } from "../../state/backups/model.ts";
import { agentRefOf } from "../../state/lookups.ts";
import { dataPathOf, findNamedVolume, replacesAbsentCopy } from "../../state/named-volumes/model.ts";
import type { VolumeName } from "../../state/named-volumes/types.ts";
import { hasFences } from "../../state/network/fences.ts";
import type { ApiContext } from "../context.ts";
import { type Reply, text, typedJson } from "../http/reply.ts";

export function statusReply(
  { master, volumeBackups }: ApiContext,
  { owner, name }: VolumeName,
  more: Pick<VolumeBackupStatus, "chosenBackup"> = {},
): Reply<VolumeBackupStatus> {
  const state = master.state();
  const volume = findNamedVolume(state, { owner, name });
  if (volume === undefined) return text(404, `Volume "${name}" does not exist`);
  const { backups, restore, hostname, verification } = volume;
  return typedJson({
    ...more,
    name,
    owner,
    hostname,
    policy: backups?.policy ?? null,
    isRequested: backups?.request !== undefined,
    newest: backups?.newest ?? null,
    failure: backups?.failure ?? null,
    ...(backups?.skips && { skips: describeSkips(backups.skips, state.wall, `Volume ${name}`) }),
    isUnused: isUnused(state, volume),
    isRepositoryDamaged: state.backupRepository?.damage !== undefined,
    drop: backups?.drop ?? null,
    verification:
      verification === undefined
        ? null
        : { backupId: verification.backupId, result: verification.result ?? null },
    activity: volumeBackups.scheduler.activityOf(volume),
    restore:
      restore === undefined
        ? null
        : {
            phase: restore.phase,
            backupId: restore.backupId,
            ...agentRefOf(state, restore.place.agentId, restore.place.hostname),
            error: restore.error ?? null,
            keptAs: restore.keptAs ?? null,
            differences: restore.differences ?? null,
            ...(volume.rbd === undefined &&
              replacesAbsentCopy(state, volume) && {
                absentCopy: {
                  ...agentRefOf(state, volume.agentId, hostname),
                  path: dataPathOf(volume),
                  isFenced: hasFences(state),
                },
              }),
          },
  });
}
