// A repository's damage suspends its retention, so only a complete check may clear it.
import { expect, test } from "vitest";
import { DAMAGED_BACKUPS_MAX } from "../../../../src/kernel/volumes/backup-policy.ts";
import { decideBackupCheck } from "../../../../src/state/backups/decide-checks.ts";
import { NO_REPOSITORY } from "../../../../src/state/backups/model.ts";
import { accepted, rejected } from "../../../../src/state/decide/decision.ts";
import { namedVolumeId } from "../../../../src/state/named-volumes/model.ts";

const NAME = { owner: "", name: "db" };
const DAMAGE = { error: "old", backupIds: ["a"] };
const REQUESTED = { kind: "BackupCheckRequested" } as const;
const changed = (error: string, ...backupIds: string[]) => ({
  kind: "BackupDamageChanged",
  damage: { error, backupIds },
});

function decide(command: object, backupRepository: object | undefined, volume?: object) {
  const namedVolumes = new Map(volume && [[namedVolumeId(NAME), volume]]);
  return decideBackupCheck({ backupRepository, namedVolumes } as never, { ...NAME, ...command } as never);
}

test.each([
  ["a clean partial check keeps the damage", DAMAGE, false, null, null, []],
  ["a full check that fails keeps the damage", DAMAGE, true, "timeout", null, []],
  [
    "a clean full check clears the damage",
    DAMAGE,
    true,
    null,
    null,
    [{ kind: "BackupDamageChanged", damage: null }],
  ],
  ["a full check replaces the damaged backups", DAMAGE, true, "new", ["b"], [changed("new", "b")]],
  ["a partial check adds to the damaged backups", DAMAGE, false, "new", ["b"], [changed("new", "b", "a")]],
  ["known damage changes nothing", DAMAGE, false, "new", ["a"], []],
  ["a clean full check of an intact repository changes nothing", undefined, true, null, null, []],
  ["the first damage requests a full check", undefined, true, "new", ["b"], [changed("new", "b"), REQUESTED]],
  ["damage counts without a message", undefined, false, null, [], [changed(""), REQUESTED]],
])("%s", (_, damage, isFull, error, damagedIds, events) => {
  const finished = { kind: "BackupCheckFinished", isFull, error: error === "timeout" ? error : null };
  const decision = decide({ kind: "finish-backup-check", isFull, error, damagedIds }, { damage });
  expect(decision).toHaveProperty("events", [finished, ...events]);
});

test("a report of damage is bounded", () => {
  const backupIds = Array.from({ length: DAMAGED_BACKUPS_MAX + 1 }, (_, at) => `${at}`);
  const decision = decide({ kind: "report-backup-damage", error: "new", backupIds }, {});
  expect(decision).toHaveProperty("events.0.damage.backupIds.length", DAMAGED_BACKUPS_MAX);
});

const PENDING = { verification: { backupId: "a", request: 7 } };
const DONE = { verification: { ...PENDING.verification, result: {} } };
const FINISH = { kind: "finish-volume-verification", request: 7, error: "bad" };
const VERIFY = { kind: "verify-volume-backup", backupId: "a" };

test.each([
  [
    { kind: "accept-volume-size" },
    { backups: { drop: {} } },
    { kind: "VolumeSizeAccepted" },
    [{}, { backups: {} }],
  ],
  [{ kind: "cancel-volume-verification" }, DONE, { kind: "VolumeVerificationCanceled" }, [{}]],
  [
    FINISH,
    PENDING,
    { kind: "VolumeVerificationFinished", error: "bad" },
    [{}, DONE, { verification: { request: 8 } }],
  ],
  [VERIFY, DONE, { kind: "VolumeVerificationRequested", backupId: "a" }, [PENDING]],
])("%j changes only a volume that it applies to", (command, volume, event, others) => {
  expect(decide(command, {}, volume)).toHaveProperty("events", [{ ...event, ...NAME }]);
  for (const other of others) expect(decide(command, {}, other)).toEqual(accepted([]));
});

test("a request needs a repository, its volume, and no other verification", () => {
  expect(decide({ kind: "request-backup-check" }, {})).toEqual(accepted([REQUESTED]));
  expect(decide(VERIFY, undefined)).toEqual(rejected("operation-conflict", NO_REPOSITORY));
  expect(decide(VERIFY, {})).toEqual(rejected("volume-unknown", 'Volume "db" does not exist'));
  expect(decide({ ...VERIFY, backupId: "b" }, {}, PENDING)).toEqual(
    rejected("operation-conflict", 'Backup a of volume "db" is being verified'),
  );
});
