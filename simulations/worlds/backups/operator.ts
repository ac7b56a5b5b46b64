// The users and the operator of the backups world, and the faults that only this world has.
import type { Snapshot } from "../../../src/agents/backups/repository.ts";
import { backupIdOf } from "../../../src/contract/backups/tags.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, pick } from "../../../src/kernel/random.ts";
import type { Command } from "../../../src/state/commands.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { findNamedVolume } from "../../../src/state/named-volumes/model.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { listedBackups, RetentionRules } from "../../checkers/backups.ts";
import type { BackupMachines } from "./machines.ts";
import type { ModelRepository } from "./repository.ts";

/** Each volume has its own retention, so that another's is noticed. */
const KEPT = { data: 1, wal: 3, logs: 2, late: 4 };
export type Name = keyof typeof KEPT;
/** The only volume that is restored in place. */
export const RESTORED = "logs";
const BACKUP_EVERY_MS = 20_000;
/** S3 refuses the larger ones. */
const CLOCK_STEPS_MINUTES = [-40, -10, 0, 10, 40];

export class BackupOperator {
  readonly rules = new RetentionRules(KEPT);
  readonly truncated: { readonly repository: ModelRepository; readonly record: Snapshot }[] = [];
  readonly #world: ClusterWorld;
  readonly #machines: BackupMachines;
  readonly #random: Random;
  #locations = 0;

  constructor(world: ClusterWorld, machines: BackupMachines, random: Random) {
    this.#world = world;
    this.#machines = machines;
    this.#random = random;
  }

  /** Undefined while no master runs. */
  state(): ClusterState | undefined {
    return this.#world.mostUpToDate().master?.state();
  }

  repository(): ModelRepository {
    return this.#machines.repository(this.state()?.backupRepository?.location ?? "");
  }

  /** The command may be lost. */
  submit(command: Command): void {
    void this.#world.leader()?.master?.submit(command);
  }

  setRepository(): void {
    const repository = {
      location: `${pick(this.#random, ["/", "s3:s3/"])}backups-${++this.#locations}`,
      sealed: '{"password":"sesame"}',
      hasMasters: true,
    };
    this.submit({ kind: "set-backup-repository", repository });
  }

  schedule(name: Name): void {
    const changes = { intervalMs: BACKUP_EVERY_MS, keep: { last: KEPT[name] }, pauseMsMax: 2_800 };
    this.submit({ kind: "back-up-volume", owner: "", name, changes, isRequested: false });
  }

  /** By name, so that a seed can leave some out. */
  readonly actions: Readonly<Record<string, (name: Name, state: ClusterState) => void>> = {
    request: (name) =>
      this.submit({ kind: "back-up-volume", owner: "", name, changes: {}, isRequested: true }),
    cancel: (name, state) => {
      const { turn = 0, request = null } = findNamedVolume(state, { owner: "", name })?.backups ?? {};
      this.submit({
        kind: "finish-volume-backup",
        owner: "",
        name,
        turn,
        request,
        outcome: { error: "canceled" },
      });
    },
    prune: () => this.submit({ kind: "request-backup-prune" }),
    verify: (name, state) =>
      this.#withBackup(name, state, (backupId) =>
        this.submit({ kind: "verify-volume-backup", owner: "", name, backupId }),
      ),
    delete: (name, state) =>
      this.#withBackup(name, state, (id) => {
        this.rules.deleted.add(id);
        this.rules.released.add(name);
        this.submit({ kind: "delete-volume-backups", owner: "", name, ids: [id] });
      }),
    move: (name) => this.submit({ kind: "move-volume", owner: "", name, agentId: null }),
    restore: (_, state) =>
      this.#withBackup(RESTORED, state, (backupId) => {
        const backup = { backupId, sizeMb: 1, isLimited: false, replaces: true };
        this.submit({
          kind: "restore-volume",
          owner: "",
          name: RESTORED,
          ...backup,
          agentIds: [...state.agents.keys()],
        });
      }),
    empty: (name, state) => {
      const volume = findNamedVolume(state, { owner: "", name });
      const copies = this.#world.agents.flatMap(({ volumes }) => [...volumes.contents]);
      const [, version] = copies.find(([path]) => path.includes(volume?.persistenceId ?? "\0")) ?? [];
      if (version !== undefined && !this.#machines.emptiedAt.has(name))
        this.#machines.emptiedAt.set(name, version + 1);
    },
    damage: () => {
      const blobs = [...this.repository().blobs].filter(([name]) => !name.startsWith("/"));
      if (blobs.length === 0 || between(this.#random, 1, 3) > 1) return;
      const isTruncated = between(this.#random, 1, 2) === 1;
      Object.assign(pick(this.#random, blobs)[1], { isDamaged: true }, isTruncated && { isTruncated });
      this.repository().wasDamaged = true;
    },
    truncateSnapshot: (name, state) => {
      const repository = this.repository();
      const record = listedBackups(repository, state, name).at(-1);
      // A running prune has read the snapshots already, and counts on this backup.
      const isPruning = state.backupRepository?.pruning !== undefined;
      if (record === undefined || isPruning || between(this.#random, 1, 3) > 1) return;
      const halves = [record.id, backupIdOf(record).padEnd(64, "0")];
      for (const id of pick(this.#random, [halves, halves.slice(1), halves.slice(0, 1)])) {
        repository.snapshots.delete(id);
        repository.truncated.add(id);
      }
      repository.wasDamaged = true;
      this.truncated.push({ repository, record });
    },
    relocate: () => between(this.#random, 1, 4) === 1 && this.setRepository(),
    stepClock: () => {
      const { oscillator } = pick(this.#random, this.#world.agents);
      oscillator.wallOffsetMs = pick(this.#random, CLOCK_STEPS_MINUTES) * 60_000;
    },
  };

  act(names: readonly string[]): void {
    const state = this.state();
    const action = assertDefined(this.actions[pick(this.#random, names)], "action");
    if (state !== undefined) action(pick(this.#random, ["data", "wal", RESTORED] as const), state);
  }

  #withBackup(name: string, state: ClusterState, use: (backupId: string) => void): void {
    const backups = listedBackups(this.repository(), state, name);
    if (backups.length > 0) use(backupIdOf(pick(this.#random, backups)));
  }
}
