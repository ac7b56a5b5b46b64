// While this master leads, it starts the backups, restores and prunes that the state calls for, and records their results.
// A job's id follows from the state, so a new leader picks up the jobs that agents are still running.

import type { BackupJob, BackupJobResult } from "../../contract/backups/frames.ts";
import type { BackupCounts } from "../../contract/metrics/backup-status.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { TimerGroup } from "../../master/timers.ts";
import { backupObstacle, checkBackupLimit } from "../../state/backups/decide.ts";
import { backupDueAt, isBackupFailing, isBackupStale, pruneUrgency } from "../../state/backups/model.ts";
import type { BackupRepository, VolumeBackupCommand } from "../../state/backups/types.ts";
import type { ClusterState } from "../../state/model.ts";
import { persistentVolumeOf } from "../../state/named-volumes/model.ts";
import { servicesOwnersOf } from "../../state/named-volumes/namespaces.ts";
import type { NamedVolume, VolumeBackups, VolumePlace } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";
import type { SecretBox } from "../store/secrets.ts";
import type { BackupAgents } from "./agents.ts";
import {
  AGENT_BACKUPS_RUNNING_MAX,
  BACKUP_SCAN_MS,
  BACKUPS_RUNNING_MAX,
  OWNER_BACKUPS_RUNNING_MAX,
} from "./limits.ts";
import { retentionGroups } from "./retention.ts";
import { openAccess } from "./secrets.ts";
import type { BackupSizes } from "./sizes.ts";
import { effectiveOwner, seriesOf, tagsOf } from "./tags.ts";
import { TrackedVolumes } from "./tracked-volumes.ts";

export interface BackupSchedulerOptions extends Pick<BaseContext, "master" | "clock"> {
  readonly agents: BackupAgents;
  readonly secrets: SecretBox | null;
  readonly sizes: BackupSizes;
}

interface Work {
  readonly id: string;
  /** Null for any agent. */
  readonly agentId: AgentId | null;
  /** Of the volume, for a backup. */
  readonly owner?: string;
  /** A string is the reason why the job cannot run. */
  readonly job: BackupJob | string;
  finish(result: BackupJobResult): VolumeBackupCommand;
}

const PRUNE = "prune";

export class BackupScheduler {
  readonly #options: BackupSchedulerOptions;
  readonly #timers: TimerGroup;
  readonly #volumes: TrackedVolumes;
  /** By the persistence id that the job reads or writes, or PRUNE. Null while this master does not lead. */
  #running: Map<string, Work> | null = null;
  #counts: BackupCounts = { failing: 0, stale: 0 };

  constructor(options: BackupSchedulerOptions) {
    this.#options = options;
    this.#timers = new TimerGroup(options.clock);
    this.#volumes = new TrackedVolumes(options.master);
  }

  start(): void {
    this.stop();
    this.#running = new Map();
    this.#timers.every(BACKUP_SCAN_MS, () => this.scan());
  }

  stop(): void {
    this.#timers.cancelAll();
    this.#volumes.stop();
    this.#running = null;
    this.#counts = { failing: 0, stale: 0 };
  }

  /** As of the last scan. */
  counts(): BackupCounts {
    return this.#counts;
  }

  scan(): void {
    const running = this.#running;
    if (running === null) return;
    const { master, clock } = this.#options;
    const [state, wallMs] = [master.state(), clock.wallMs()];
    const volumes = this.#volumes.list();
    this.#counts = {
      failing: volumes.filter(isBackupFailing).length,
      stale: volumes.filter((volume) => isBackupStale(state, volume, wallMs)).length,
    };
    if (running.has(PRUNE)) return;
    for (const volume of volumes) this.#restore(running, state, volume);
    const repository = state.backupRepository;
    const urgency = pruneUrgency(state, wallMs);
    if (urgency !== "urgent") this.#backUp(running, state, volumes, wallMs);
    if (repository !== undefined && urgency !== "none" && running.size === 0)
      this.#prune(running, state, repository);
  }

  #restore(running: Map<string, Work>, state: ClusterState, { owner, name, restore }: NamedVolume): void {
    if (restore?.phase !== "running") return;
    const { place, backupId } = restore;
    const { persistenceId, agentId } = place;
    const isGone = isLost(state, place);
    if (running.has(persistenceId) || !(isGone || this.#options.agents.isConnected(agentId))) return;
    this.#start(running, persistenceId, {
      id: `restore ${persistenceId}`,
      agentId,
      job: isGone
        ? `agent ${place.hostname} is unreachable or gone`
        : { do: "restore", persistenceId, backupId },
      finish: ({ error = null }) => ({ kind: "finish-volume-restore", owner, name, persistenceId, error }),
    });
  }

  /** Requests come first, and then the backups that have been due the longest. */
  #backUp(
    running: Map<string, Work>,
    state: ClusterState,
    volumes: readonly NamedVolume[],
    wallMs: number,
  ): void {
    const due = volumes
      .map((volume) => ({ volume, at: backupDueAt(volume, wallMs) }))
      .filter(({ volume, at }) => at <= wallMs && !running.has(volume.persistenceId))
      .sort((a, b) => a.at - b.at);
    const servicesOwners = servicesOwnersOf(state);
    for (const { volume } of due) {
      const { backups, agentId, persistenceId } = volume;
      const isConnected = this.#options.agents.isConnected(agentId);
      // A schedule waits for its agent, and becomes stale. A request fails once the agent is lost.
      if (backups === undefined || !(isConnected || (backups.request !== undefined && isLost(state, volume))))
        continue;
      if (isConnected && !hasRoom(running, agentId, effectiveOwner(state, volume, servicesOwners))) continue;
      const obstacle = backupObstacle(state, volume);
      if (obstacle !== null && backups.request === undefined) continue;
      const refusal = obstacle ?? checkBackupLimit(state, volume);
      this.#start(running, persistenceId, backupWork(state, volume, backups, refusal));
    }
  }

  #prune(
    running: Map<string, Work>,
    state: ClusterState,
    { prunedAt, deletedIds = [] }: BackupRepository,
  ): void {
    if (this.#options.agents.capable().length === 0) return;
    this.#start(running, PRUNE, {
      id: `prune ${prunedAt} ${deletedIds.length}`,
      agentId: null,
      job: { do: "prune", groups: retentionGroups(state), deletedIds },
      finish: ({ error = null }) => ({
        kind: "finish-backup-prune",
        error,
        removed: error === null ? deletedIds.length : 0,
      }),
    });
  }

  #start(running: Map<string, Work>, key: string, work: Work): void {
    running.set(key, work);
    void this.#perform(running, work).then((isRecorded) => {
      running.delete(key);
      if (!isRecorded) return;
      this.#measureAfter(work);
      this.scan();
    });
  }

  #measureAfter({ job, owner = "" }: Work): void {
    const { sizes } = this.#options;
    if (typeof job === "string") return;
    if (job.do === "prune") void sizes.measureAll();
    for (const namespace of namespacesOfOwner(owner)) void sizes.measure(namespace);
  }

  /** A job without a recorded result starts again at a later scan. */
  async #perform(running: Map<string, Work>, { id, agentId, job, finish }: Work): Promise<boolean> {
    const { master, agents, secrets } = this.#options;
    const access = openAccess(master.state(), secrets);
    const run = async (): Promise<BackupJobResult | null> => {
      if (typeof job === "string") return { error: job };
      if (!access.ok) return { error: access.error };
      // The state may be ahead of the log, and a prune must not follow a retention that is never committed.
      if (!(await master.confirmRead())) return null;
      // A restore of the masters repeats ids, for which an agent would return the result of an earlier job.
      const frame = { id: `${id} ${master.state().restore?.revision ?? 0}`, repository: access.value, job };
      return await (agentId === null ? agents.runAnywhere(frame) : agents.run(agentId, frame));
    };
    const result = await run();
    if (result === null || this.#running !== running) return false;
    return (await master.submit(finish(result))).kind === "done";
  }
}

/** A disconnected agent is expected back. */
function isLost(state: ClusterState, place: VolumePlace): boolean {
  const isUnreachable = state.agents.get(place.agentId)?.connection.kind === "unreachable";
  return isUnreachable || persistentVolumeOf(state, place) === undefined;
}

/** An owner has one backup per agent at a time, so that its slow ones delay no other owner's. */
function hasRoom(running: ReadonlyMap<string, Work>, agentId: AgentId, owner: string): boolean {
  if (running.size >= BACKUPS_RUNNING_MAX) return false;
  const own = [...running.values()].filter((work) => work.owner === owner);
  const onAgent = [...running.values()].filter((work) => work.agentId === agentId);
  return (
    own.length < OWNER_BACKUPS_RUNNING_MAX &&
    onAgent.length < AGENT_BACKUPS_RUNNING_MAX &&
    !onAgent.some((work) => work.owner === owner)
  );
}

function backupWork(
  state: ClusterState,
  volume: NamedVolume,
  backups: VolumeBackups,
  obstacle: string | null,
): Work {
  const { owner, name, persistenceId, agentId } = volume;
  const { policy, turn, request = null } = backups;
  const effective = effectiveOwner(state, volume);
  const identity = { persistenceId, series: seriesOf(state, volume), tags: tagsOf(state, volume) };
  return {
    id: `backup ${persistenceId} ${turn} ${request}`,
    agentId,
    owner: effective,
    job: obstacle ?? {
      do: "backup",
      ...identity,
      policy,
      isConfined: namespacesOfOwner(effective).length > 0,
    },
    finish: ({ error, backupId = "" }) => {
      const outcome = error === undefined ? { backupId } : { error };
      return { kind: "finish-volume-backup", owner, name, turn, request, outcome };
    },
  };
}
