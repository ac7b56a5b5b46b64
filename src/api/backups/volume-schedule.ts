// Starts the restores, backups and verifications of volumes, and says why each of the others waits.

import type { BackupJobResult } from "../../contract/backups/frames.ts";
import type { BackupActivity } from "../../contract/backups/views.ts";
import { backupObstacle, checkBackupLimit } from "../../state/backups/decide.ts";
import { backupDueAt, isOnItsAgent, isUnused } from "../../state/backups/model.ts";
import { needsAnotherAgent } from "../../state/backups/rbd.ts";
import { pauseObstacle } from "../../state/budgets/volumes.ts";
import { wouldRecordSkip } from "../../state/health/skips.ts";
import type { RecordSkip } from "../../state/health/types.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamedVolume, VolumePlace } from "../../state/named-volumes/types.ts";
import {
  AGENT_BACKUPS_RUNNING_MAX,
  BACKUP_OVERDUE_MS,
  BACKUPS_RUNNING_MAX,
  OWNER_BACKUPS_RUNNING_MAX,
} from "./limits.ts";
import type { Maintenance } from "./maintenance.ts";
import type { RunnerOptions, Running, WorkRunner } from "./runner.ts";
import { effectiveOwner } from "./tags.ts";
import { backupWork, commandWork, restoreWork, verificationWork } from "./work.ts";

type Task = keyof BackupActivity;

const keyOf = (task: Task, { id }: NamedVolume) => `${task} ${id}`;

export class VolumeSchedule {
  readonly #options: RunnerOptions;
  readonly #runner: WorkRunner;
  readonly #maintenance: Maintenance;
  /** By volume, the id of the command that has succeeded for its next backup. */
  readonly #prepared = new Map<string, string>();
  /** By key. */
  #waits = new Map<string, string | null>();

  constructor(options: RunnerOptions, runner: WorkRunner, maintenance: Maintenance) {
    this.#options = options;
    this.#runner = runner;
    this.#maintenance = maintenance;
  }

  noteEnd({ id, job, volume }: Running, { error }: BackupJobResult): void {
    if (volume === undefined || job.do === "verify") return;
    if (job.do === "command" && error === undefined) this.#prepared.set(volume.id, id);
    else this.#prepared.delete(volume.id);
  }

  activity(volume: NamedVolume): BackupActivity {
    const of = (task: Task) => {
      const running = this.#runner.get(keyOf(task, volume));
      const reason =
        running?.job.do === "command" ? "its --command is running" : this.#waits.get(keyOf(task, volume));
      if (reason != null) return { phase: "waiting", reason } as const;
      return running === undefined ? null : ({ phase: "running", reason: null } as const);
    };
    return { backup: of("backup"), restore: of("restore"), verification: of("verification") };
  }

  /** Restores come first, then requests, and then the backups that have been due the longest. */
  scan(state: ClusterState, volumes: readonly NamedVolume[], wallMs: number): void {
    this.#waits = new Map();
    const attempt = (task: Task, volume: NamedVolume, start: () => string | null) => {
      if (this.#runner.get(keyOf(task, volume)) === undefined) this.#waits.set(keyOf(task, volume), start());
    };
    for (const volume of volumes)
      if (volume.restore?.phase === "running") attempt("restore", volume, () => this.#restore(state, volume));
    for (const volume of volumes)
      if (volume.verification && !volume.verification.result)
        attempt("verification", volume, () => this.#verify(state, volume));
    const due = volumes
      .map((volume) => ({ volume, at: backupDueAt(volume, wallMs) }))
      .filter(({ at }) => at <= wallMs)
      .sort((a, b) => a.at - b.at);
    for (const { volume, at } of due) {
      attempt("backup", volume, () => this.#backUp(state, volume));
      if (this.#waits.get(keyOf("backup", volume)) != null && isOverdue(volume, wallMs - at))
        this.#recordSkip(state, volume, wallMs);
    }
  }

  /** A command that fails is submitted again at the next scan. */
  #recordSkip(state: ClusterState, volume: NamedVolume, wallMs: number): void {
    if (isUnused(state, volume)) return;
    const { owner, name } = volume;
    const isAvailable = (backupObstacle(state, volume) ?? this.#absence(state, volume)) === null;
    const command: RecordSkip = {
      kind: "record-skip",
      volume: { owner, name },
      ...(isAvailable
        ? { reason: "backup-busy" }
        : { reason: "backup-unavailable", about: nameOfAgent(state, volume) }),
    };
    if (wouldRecordSkip(state, command, wallMs)) void this.#options.master.submit(command);
  }

  /** Like the next two, returns why the job waits, or null. */
  #restore(state: ClusterState, volume: NamedVolume): string | null {
    const { restore } = volume;
    if (restore === undefined) return null;
    const refusal = lossOf(state, restore.place);
    const wait =
      refusal === null ? (this.#absence(state, restore.place) ?? this.#maintenance.exclusion(state)) : null;
    if (wait === null) this.#runner.start(keyOf("restore", volume), restoreWork(volume, restore), refusal);
    return wait;
  }

  /** A schedule waits for its volume, and becomes stale. A request fails once the agent is lost. */
  #backUp(state: ClusterState, volume: NamedVolume): string | null {
    const { backups } = volume;
    if (backups === undefined) return null;
    const obstacle = backupObstacle(state, volume);
    if (obstacle !== null && backups.request === undefined) return obstacle;
    if (obstacle === null && needsAnotherAgent(state, volume)) return this.#assignElsewhere(volume);
    const absence = lossOf(state, volume) === null ? this.#absence(state, volume) : null;
    const refusal = obstacle ?? checkBackupLimit(state, volume);
    const wait =
      absence ??
      (refusal === null ? (this.#whyNoRoom(state, volume) ?? this.#whyNoPause(state, volume)) : null);
    if (wait !== null) return wait;
    const backup = backupWork(state, volume, backups);
    const { command } = backups.policy;
    const first = command === null ? backup : commandWork(backup, volume, command);
    const work = this.#prepared.get(volume.id) === first.id ? backup : first;
    this.#runner.start(keyOf("backup", volume), work, refusal);
    return null;
  }

  #verify(state: ClusterState, volume: NamedVolume): string | null {
    const { verification } = volume;
    if (verification === undefined) return null;
    if (needsAnotherAgent(state, volume)) return this.#assignElsewhere(volume);
    const loss = lossOf(state, volume);
    const wait = loss === null ? (this.#absence(state, volume) ?? this.#whyNoRoom(state, volume)) : null;
    if (wait !== null) return wait;
    this.#runner.start(keyOf("verification", volume), verificationWork(state, volume, verification), loss);
    return null;
  }

  #whyNoPause(state: ClusterState, volume: NamedVolume): string | null {
    const backups = this.#runner.inRepository().filter(({ job }) => job.do === "backup");
    const running = backups.flatMap((work) => state.namedVolumes.get(work.volume?.id ?? "") ?? []);
    return pauseObstacle(state, volume, running);
  }

  #assignElsewhere({ owner, name }: NamedVolume): string {
    const { master, agents } = this.#options;
    void master.submit({ kind: "assign-volume-for-backup", owner, name, agentIds: agents.capable() });
    return "it needs an active agent that can attach Ceph volumes";
  }

  #absence(state: ClusterState, place: VolumePlace): string | null {
    return this.#options.agents.isConnected(place.agentId)
      ? null
      : `agent ${nameOfAgent(state, place)} is not connected`;
  }

  /** An owner has one job per agent at a time, so that its slow ones delay no other owner's. No reason names another's. */
  #whyNoRoom(state: ClusterState, volume: NamedVolume): string | null {
    const maintenance = this.#maintenance.exclusion(state) ?? this.#maintenance.hold(state, volume.id);
    if (maintenance !== null) return maintenance;
    const running = this.#runner.inRepository().filter(({ job }) => job.do !== "check");
    if (running.length >= BACKUPS_RUNNING_MAX) return `the cluster already runs ${running.length} backups`;
    const owner = effectiveOwner(state, volume);
    const own = running.filter((work) => work.volume?.owner === owner);
    const isOnAgent = ({ agentId }: Running) => agentId === volume.agentId;
    if (own.some(isOnAgent))
      return `agent ${nameOfAgent(state, volume)} runs another backup or verification of its owner`;
    if (own.length >= OWNER_BACKUPS_RUNNING_MAX) return `its owner already runs ${own.length} backups`;
    const count = running.filter(isOnAgent).length;
    return count < AGENT_BACKUPS_RUNNING_MAX
      ? null
      : `agent ${nameOfAgent(state, volume)} already runs ${count} backups`;
  }
}

/** The user who has requested a backup is told why it waits. */
function isOverdue({ backups }: NamedVolume, lateMs: number): boolean {
  return (
    backups?.request === undefined &&
    lateMs >= Math.min(backups?.policy.intervalMs ?? Infinity, BACKUP_OVERDUE_MS)
  );
}

/** A disconnected agent is expected back. */
function lossOf(state: ClusterState, place: VolumePlace): string | null {
  const isUnreachable = state.agents.get(place.agentId)?.connection.kind === "unreachable";
  const isLost = isUnreachable || !isOnItsAgent(state, place);
  return isLost ? `agent ${nameOfAgent(state, place)} is unreachable or gone` : null;
}
