// The tags that say whose volume a restic snapshot is of. They are the only record of a backup, so backups outlast the log.
import { createHash } from "node:crypto";
import type { ResticSnapshot } from "../../contract/backups/frames.ts";
import { backupIdOf, numberTag, tagValue, VOLUME_TAG } from "../../contract/backups/tags.ts";
import type { VolumeBackupInfo } from "../../contract/backups/views.ts";
import { VOLUME_SIZE_MB_DEFAULT } from "../../contract/named-volumes.ts";
import { namespaceOwner, namespacesOfOwner, prefixOf } from "../../kernel/namespaced-names.ts";
import { tryDecodeUri } from "../../kernel/uri.ts";
import type { ClusterState } from "../../state/model.ts";
import { namespaceOfVolume } from "../../state/named-volumes/namespaces.ts";
import type { NamedVolume, VolumeName } from "../../state/named-volumes/types.ts";

export function nameTag(name: string): string {
  return `name=${name}`;
}

/** A volume that a namespace has yet to adopt counts as the namespace's. */
export function effectiveOwner(state: ClusterState, volume: VolumeName): string {
  const namespace = namespaceOfVolume(state, volume);
  return namespace === undefined ? volume.owner : namespaceOwner(namespace);
}

/** `since` tells a namespace from the deleted ones of its name. */
export function ownerTags(state: ClusterState, owner: string): readonly string[] {
  const since = state.namespaces.get(namespacesOfOwner(owner)[0] ?? "")?.since ?? 0;
  return [`cluster=${state.clusterId}`, `owner=${encodeURIComponent(owner)}`, `since=${since}`];
}

function identityTags(state: ClusterState, volume: VolumeName): readonly string[] {
  return [...ownerTags(state, effectiveOwner(state, volume)), nameTag(volume.name)];
}

export function tagsOf(state: ClusterState, volume: NamedVolume): readonly string[] {
  const size = [`size=${volume.sizeMb}`, `limited=${volume.isLimited === true}`];
  return [VOLUME_TAG, ...identityTags(state, volume), ...size, ...(volume.rbd ? ["driver=rbd"] : [])];
}

export function seriesOf(state: ClusterState, volume: VolumeName): string {
  return createHash("sha256").update(identityTags(state, volume).join()).digest("hex").slice(0, 32);
}

export function backupOf(state: ClusterState, snapshot: ResticSnapshot): VolumeBackupInfo {
  const value = (key: string) => tagValue(snapshot, key) ?? "";
  const [bytes, pausedMs] = [numberTag(snapshot, "bytes"), numberTag(snapshot, "paused")];
  const tagged = { owner: tryDecodeUri(value("owner")) ?? "", name: value("name") };
  const owner = effectiveOwner(state, tagged);
  const namespace = state.namespaces.get(prefixOf(tagged.name));
  const isOfOtherNamespace =
    namespacesOfOwner(owner).length > 0 &&
    (namespace === undefined || `${namespace.since ?? 0}` !== value("since"));
  return {
    id: backupIdOf(snapshot),
    at: numberTag(snapshot, "at") ?? snapshot.at,
    name: tagged.name,
    owner,
    sizeMb: /^[1-9]\d{0,9}$/.test(value("size")) ? Number(value("size")) : VOLUME_SIZE_MB_DEFAULT,
    isLimited: value("limited") === "true",
    ...(value("driver") === "rbd" && { driver: "rbd" }),
    consistency: value("consistency"),
    ...(bytes !== undefined && { bytes }),
    ...(pausedMs !== undefined && { pausedMs }),
    isForeign: value("cluster") !== state.clusterId || isOfOtherNamespace,
  };
}
