// Checks the backups of volumes: every listed backup restores, a retention removes only what the volume's own rules
// allow and never its last good backup, only a lock's owner removes it, and a volume has one writer.

import { backupsAmong, type Snapshot, toListing } from "../../src/agents/backups/repository.ts";
import { listingOf, selectBackup } from "../../src/api/backups/choice.ts";
import { backupIdOf, numberTag, tagValue } from "../../src/contract/backups/tags.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { findNamedVolume } from "../../src/state/named-volumes/model.ts";
import type { AgentMachine } from "../../src/testkit/machines/agent-machine.ts";
import type { ModelLock, ModelRepository, ModelSnapshot } from "../worlds/backups/repository.ts";
import { type Check, createCheck } from "./check.ts";

const checkListed: Check = createCheck("listed-backups-restore");
const checkRetention: Check = createCheck("retention");
const checkLocks: Check = createCheck("lock-owners");
const checkWriters: Check = createCheck("one-writer");

const nameOf = (backup: Snapshot) => tagValue(backup, "name") ?? "";

function backupsIn(snapshots: Iterable<ModelSnapshot>): readonly Snapshot[] {
  return backupsAmong(parsed(snapshots));
}

function parsed(snapshots: Iterable<ModelSnapshot>): readonly Snapshot[] {
  const all = [...snapshots].map(({ id, time, hostname, tags }) => ({
    id,
    at: Date.parse(time),
    series: hostname,
    tags,
  }));
  return all.sort((a, b) => a.at - b.at);
}

/** What `tepui volume backups` shows. */
export function listedBackups(
  repository: ModelRepository,
  state: ClusterState,
  name?: string,
): readonly Snapshot[] {
  const { deletedIds = [], damage } = state.backupRepository ?? {};
  const hidden = new Set([...deletedIds, ...(damage?.backupIds ?? [])]);
  return backupsIn(repository.snapshots.values()).filter(
    (each) => !hidden.has(backupIdOf(each)) && (name ?? nameOf(each)) === nameOf(each),
  );
}

/** @param isDamageKnown the checks have read all data since the last damage */
export function checkListedBackups(
  repository: ModelRepository,
  state: ClusterState,
  isDamageKnown: boolean,
): void {
  for (const backup of listedBackups(repository, state)) {
    const data = repository.find(backupIdOf(backup));
    const details = () => ({ backup, data });
    checkListed(data?.content?.isComplete === true, "a listed backup lacks files", details);
    checkListed(
      data.blobs.every((name) => repository.blobs.has(name)),
      "a listed backup's data was pruned",
      details,
    );
    checkListed(!isDamageKnown || repository.isReadable(data), "a listed backup is damaged", details);
  }
}

/** @param record of a backup of which a snapshot file is truncated */
export function checkNoFallback(repository: ModelRepository, state: ClusterState, record: Snapshot): void {
  const name = nameOf(record);
  const unreadable = new Set([...repository.truncated].map((id) => backupIdOf({ id, tags: [] })));
  const listing = listingOf(
    state,
    toListing(parsed(repository.select([`--tag=name=${name}`])), unreadable, true),
    () => true,
  );
  const { newest } = findNamedVolume(state, { owner: "", name })?.backups ?? {};
  const chosen = selectBackup(listing, { name, newest, command: "", wallMs: 0 });
  // The masters have reported no later backup than their newest.
  if (!chosen.ok || chosen.value.id === newest?.backupId) return;
  checkListed(chosen.value.at >= (numberTag(record, "at") ?? 0), "a restore skips a damaged backup", () => ({
    chosen,
    record,
  }));
}

export function checkDamageIsReal({ wasDamaged }: ModelRepository, { backupRepository }: ClusterState): void {
  const { damage } = backupRepository ?? {};
  checkListed(wasDamaged || damage === undefined, "an intact repository counts as damaged", () => ({
    damage,
  }));
}

export class RetentionRules {
  /** `last`, by volume. */
  readonly #counts: Readonly<Record<string, number>>;
  /** The backups that a user has asked to delete. */
  readonly deleted = new Set<string>();
  /** A user has deleted the volume's backups, or accepted its size. */
  readonly released = new Set<string>();

  constructor(counts: Readonly<Record<string, number>>) {
    this.#counts = counts;
  }

  /** Call after the snapshots have left the repository. */
  check(repository: ModelRepository, removed: readonly ModelSnapshot[]): void {
    const remaining = backupsIn(repository.snapshots.values());
    const left = new Set(remaining.map(({ id }) => id));
    const records = new Set(removed.map(({ id }) => id));
    for (const backup of backupsIn([...repository.snapshots.values(), ...removed])) {
      // A record without its data is of a backup that was still running, and whose result no leader uses.
      if (left.has(backup.id) || !records.has(backup.id) || this.deleted.has(backupIdOf(backup))) continue;
      const others = remaining.filter((each) => nameOf(each) === nameOf(backup));
      const newer = others.filter(({ at }) => at >= backup.at);
      const details = () => ({ backup, others: others.map(backupIdOf) });
      const count = this.#counts[nameOf(backup)] ?? Number.POSITIVE_INFINITY;
      checkRetention(
        newer.length >= count,
        "a backup was removed that its volume's retention keeps",
        details,
      );
      const hasData = (each: Snapshot) => numberTag(each, "bytes") !== 0;
      const mayLose = !hasData(backup) || this.released.has(nameOf(backup));
      checkRetention(
        mayLose || others.some(hasData),
        "the last backup with a volume's data was removed",
        details,
      );
    }
  }
}

export function checkUnlock(lock: ModelLock): void {
  checkLocks(!lock.isLive(), "the lock of a live process was removed", () => ({ lock }));
}

/** A task that the masters have given up may still write, but only to the copy that its restore has set aside. */
export function checkOneWriter(agents: readonly AgentMachine[], state: ClusterState, name: string): void {
  const setAside = [...state.namedVolumes.values()].filter((each) =>
    each.name.startsWith(`${name}-replaced-`),
  );
  const writers = agents
    .flatMap(({ runtime }) => runtime.running())
    .flatMap(({ taskId, spec }) =>
      (spec.volumes ?? []).map(({ source, named }) => ({ taskId, source, named })),
    )
    .filter(
      ({ source, named }) =>
        named?.name === name && !setAside.some((each) => source.includes(each.persistenceId)),
    );
  checkWriters(writers.length <= 1, "a volume has two writers", () => ({ writers }));
}
