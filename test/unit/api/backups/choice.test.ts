// A restore without an ID takes the last backup, or refuses.
import { expect, test } from "vitest";
import { type Listing, type Selection, selectBackup } from "../../../../src/api/backups/choice.ts";
import type { VolumeBackupInfo } from "../../../../src/contract/backups/views.ts";

const OLD = { id: "aaaaaaaa", at: 1_000 } as VolumeBackupInfo;
const NEW = { id: "bbbbbbbb", at: 2_000 } as VolumeBackupInfo;
const recorded = ({ id, at }: VolumeBackupInfo) => ({ newest: { backupId: id, at: at + 1 } });

test.each<[string, Partial<Listing>, Partial<Selection>, RegExp]>([
  ["a later backup is damaged", { damaged: [NEW] }, {}, /b{8} .* is damaged.*a{8} .*\(3 h old\).*--id a{8}/],
  ["the masters know a later one", {}, recorded(NEW), /b{8} .* missing.*--id a{8}/],
  ["an unknown snapshot is damaged", { unreadableIds: [NEW.id] }, {}, /snapshots\/b{8}.*--id a{8}/],
  ["that must be of another volume", { unreadableIds: [NEW.id] }, recorded(OLD), /^a{8}$/],
  ["an earlier backup is damaged", { backups: [NEW], damaged: [OLD] }, {}, /^b{8}$/],
  ["the damage is after the given time", { damaged: [NEW] }, { ...recorded(NEW), at: 1_500 }, /^a{8}$/],
  ["restored masters know only a pruned backup", { backups: [NEW] }, recorded(OLD), /^b{8}$/],
  ["the user names the damaged backup", { damaged: [NEW] }, { id: NEW.id }, /^b{8}$/],
  ["all are damaged", { backups: [], damaged: [NEW] }, {}, /no backup that is intact.*b{8}/],
])("the choice if %s", (_, listing, selection, expected) => {
  const result = selectBackup(
    { backups: [OLD], damaged: [], unreadableIds: [], ...listing },
    { name: "db", newest: undefined, command: "restore --id", wallMs: 3 * 3_600_000, ...selection },
  );
  expect(result.ok ? result.value.id : result.error.message).toMatch(expected);
});
