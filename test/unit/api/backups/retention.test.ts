// What the leader allows a prune to delete.
import { expect, test } from "vitest";
import { keptBackupIds, retentionGroups } from "../../../../src/api/backups/retention.ts";
import { seriesOf } from "../../../../src/api/backups/tags.ts";
import { MASTER_BACKUP_TAG } from "../../../../src/contract/backups/views.ts";
import { BACKUP_POLICY_DEFAULT } from "../../../../src/kernel/volumes/backup-policy.ts";
import type { ClusterState } from "../../../../src/state/model.ts";

const BACKUPS = {
  a: { policy: { keep: { last: 1 } }, newest: { backupId: "newest" }, drop: { backupId: "before-drop" } },
  b: { policy: { keep: { last: 9 } } },
  c: { policy: { keep: { last: 1 } } },
  "no-policy": undefined,
};

function stateWith(backupRepository?: object): ClusterState {
  const namedVolumes = new Map(
    Object.entries(BACKUPS).map(([name, backups]) => [name, { owner: "", name, backups }]),
  );
  return { clusterId: "c1", namespaces: new Map(), namedVolumes, backupRepository } as never;
}

test("each volume is pruned by its own rules, and the masters' backups only if this cluster uploads them", () => {
  const [a, b, c] = [..."abc"].map((name) => seriesOf(stateWith(), { owner: "", name }));
  const groups = [
    { tag: "tepui-volume", series: [a, c], keep: { last: 1 } },
    { tag: "tepui-volume", series: [b], keep: { last: 9 } },
  ];
  for (const repository of [undefined, { hasMasters: false }])
    expect(retentionGroups(stateWith(repository))).toEqual(groups);
  const masters = { tag: `${MASTER_BACKUP_TAG},cluster=c1`, series: [], keep: BACKUP_POLICY_DEFAULT.keep };
  expect(retentionGroups(stateWith({ hasMasters: true }))).toEqual([...groups, masters]);
});

test("nothing expires in a damaged repository", () => {
  expect(retentionGroups(stateWith({ hasMasters: true, damage: {} }))).toEqual([]);
});

test("the newest backup and the last one before a drop in size are always kept", () => {
  expect(keptBackupIds(stateWith())).toEqual(["newest", "before-drop"]);
});
