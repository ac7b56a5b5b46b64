// One run of the backups world: its steps, and when the checkers look.
import { backupIdOf } from "../../../src/contract/backups/tags.ts";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type AgentId, asId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, seededRandom } from "../../../src/kernel/random.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { findNamedVolume } from "../../../src/state/named-volumes/model.ts";
import type { Cluster } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import {
  checkDamageIsReal,
  checkListedBackups,
  checkNoFallback,
  checkOneWriter,
  checkUnlock,
  listedBackups,
} from "../../checkers/backups.ts";
import { CheckFailure } from "../../checkers/check.ts";
import { checkState } from "../../checkers/nothing-twice.ts";
import { VolumeWrites } from "../../checkers/volume-moves.ts";
import { type Backup, restoreBackup, takeBackup } from "../../faults/restore.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { BackupMachines } from "./machines.ts";
import { BackupOperator, type Name, RESTORED } from "./operator.ts";

import type { BackupsOptions } from "./options.ts";

const OBSERVE_EVERY_MS = 1_000;
/** The lock of a lost process expires after half an hour. */
const SETTLE_MS_MAX = 2 * 3_600_000;
const TASKS = { db: ["data", "wal"], logger: [RESTORED] };

export class Scenario {
  readonly #options: BackupsOptions;
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #machines: BackupMachines;
  readonly #operator: BackupOperator;
  readonly #random: Random;
  readonly #writes = new VolumeWrites();
  readonly #names: Name[] = ["data", "wal", RESTORED];

  constructor(options: BackupsOptions, cluster: Cluster, world: ClusterWorld, machines: BackupMachines) {
    this.#options = options;
    this.#cluster = cluster;
    this.#world = world;
    this.#machines = machines;
    this.#random = seededRandom(`${options.seed} operator`);
    this.#operator = new BackupOperator(world, machines, this.#random);
    machines.world = world;
    machines.unlocked = (lock) => this.#guard(() => checkUnlock(lock));
    machines.forgot = (repository, removed) =>
      this.#guard(() => this.#operator.rules.check(repository, removed));
  }

  async play(): Promise<void> {
    const { losesMoveTarget, restoresMasters } = this.#options;
    this.#observe();
    void this.#runTasks(TASKS, "serve");
    await this.#until("the tasks did not start", () =>
      this.#writes.written.size === 2 ? null : "nothing is written",
    );
    if (losesMoveTarget) await this.#loseMoveTarget();
    this.#operator.setRepository();
    for (const name of this.#names) this.#operator.schedule(name);
    if (restoresMasters) await this.#restoreMasters();
    await this.#injectFaults();
    await this.#settle();
  }

  async #runTasks(tasks: Readonly<Record<string, readonly string[]>>, command: string): Promise<void> {
    const framework = new Framework({ ...this.#cluster.connection(), name: command });
    await framework.start();
    const requests = Object.entries(tasks).map(([id, names]) => {
      const namedVolumes = names.map((name) => ({ name, containerPath: name }));
      return { id, cpus: 1, mem: 32, command, namedVolumes };
    });
    await runTasks(framework, requests, { attemptsMax: 1_000 });
    await framework.stop();
  }

  /** The machine and its disk are destroyed at the instant of the switch, before it has confirmed anything. */
  async #loseMoveTarget(): Promise<void> {
    const target = assertDefined(
      this.#world.agents.find(({ volumes }) => volumes.dirs.size === 0),
      "idle agent",
    );
    const agentId = asId<AgentId>(target.agent?.status().agentId ?? "");
    const master = assertDefined(this.#world.leader()?.master ?? undefined, "leader");
    const unwatch = master.watch(({ kind }) => {
      if (kind !== "VolumeMoved" || !target.isUp) return;
      target.losePower();
      target.disk.wipe();
      target.volumes.dirs.clear();
      target.volumes.contents.clear();
    });
    this.#operator.submit({ kind: "move-volume", owner: "", name: "data", agentId });
    await this.#until("the move did not switch", () => (target.isUp ? "the target is up" : null));
    unwatch();
    this.#operator.submit({ kind: "mark-agent-gone", agentId });
    const before = this.#writes.written.get("data");
    await this.#until("the volume did not return", () =>
      this.#writes.written.get("data") === before ? "no writes" : null,
    );
    target.start();
  }

  /** A job writes a volume that the masters' backup lacks. No task mounts it again, but its backups must start. */
  async #restoreMasters(): Promise<void> {
    const { masters } = this.#world;
    await this.#cluster.run(between(this.#random, 5_000, 40_000));
    let backup: Backup | null = null;
    for (; backup === null; await this.#cluster.run(100))
      backup = await takeBackup(
        masters,
        this.#world.leader()?.master?.status().commitIndex ?? 0,
        this.#random,
      );
    await this.#runTasks({ job: ["late"] }, "once");
    await this.#cluster.run(between(this.#random, 2_000, 40_000));
    restoreBackup(masters, backup);
    for (const machine of masters) machine.start();
    await this.#until("the restore did not end", ({ restore }) =>
      restore?.resumesAt === null ? null : "no offers",
    );
    this.#names.push("late");
    this.#operator.schedule("late");
    await this.#cluster.run("2 s");
  }

  async #injectFaults(): Promise<void> {
    const { ticks, faults, storage, variety } = this.#options;
    const actions = [
      "request",
      ...Object.keys(this.#operator.actions).filter(() => chance(this.#random, variety)),
    ];
    Object.assign(this.#machines.faults, storage);
    let isOver = false;
    void this.#cluster.run(ticks * TICK_MS, { faults }).then(() => (isOver = true));
    while (!isOver) {
      this.#operator.act(actions);
      await this.#cluster.run(between(this.#random, 500, 10_000));
    }
    Object.assign(this.#machines.faults, { stall: 0, slowUpload: 0, unreadableFile: 0, denial: 0 });
    for (const { oscillator } of this.#world.agents) oscillator.wallOffsetMs = 0;
  }

  async #settle(): Promise<void> {
    const operator = this.#operator;
    await this.#until("the cluster did not heal", (state) => this.#whyNotHealed(state));
    const turn = operator.state()?.eventCount ?? 0;
    const partsRead = operator.state()?.backupRepository?.check?.partsRead ?? 0;
    await this.#until("the repository was not checked", ({ backupRepository: now }) =>
      (now?.check?.partsRead ?? 0) > partsRead + 2 && now?.isCheckRequested !== true
        ? null
        : JSON.stringify(now?.check),
    );
    this.#check(true);
    // The remedy for damage that every version of restic allows.
    if (operator.state()?.backupRepository?.damage !== undefined) operator.setRepository();
    await this.#until("a volume has no recent backup", (state) => this.#whyNotBackedUp(state, turn));
    const { prunedAt } = operator.state()?.backupRepository ?? {};
    await this.#until("no prune succeeds", ({ backupRepository: now }) =>
      now?.prunedAt === prunedAt ? "none has ended" : (now?.pruneError ?? null),
    );
    this.#check(true);
  }

  #whyNotHealed(state: ClusterState): string | null {
    const busy = [...state.namedVolumes.values()].find(
      (each) => each.move ?? each.restore?.phase === "running",
    );
    const isAway = [...state.agents.values()].some(({ connection }) => connection.kind !== "connected");
    return busy === undefined && !isAway ? null : `${busy?.name ?? "an agent"} is not back`;
  }

  #whyNotBackedUp(state: ClusterState, since: number): string | null {
    const isBackedUp = (name: string) => {
      const { newest, failure, turn = 0 } = findNamedVolume(state, { owner: "", name })?.backups ?? {};
      const listed = listedBackups(this.#operator.repository(), state, name).map(backupIdOf);
      return failure === undefined && turn > since && listed.includes(newest?.backupId ?? "");
    };
    const name = this.#names.find((each) => !isBackedUp(each));
    return name === undefined
      ? null
      : `${name}: ${JSON.stringify(findNamedVolume(state, { owner: "", name })?.backups)}`;
  }

  async #until(message: string, whyNot: (state: ClusterState) => string | null): Promise<void> {
    for (const deadline = this.#cluster.now() + SETTLE_MS_MAX; ; await this.#cluster.run("1 s")) {
      const state = this.#world.leader()?.master?.state();
      const why = state === undefined ? "there is no leader" : whyNot(state);
      if (why === null) return;
      if (this.#cluster.now() > deadline) throw new CheckFailure("convergence", message, { why });
    }
  }

  #observe(): void {
    this.#writes.write(this.#world.agents, [RESTORED]);
    this.#check(false);
    this.#world.loop.schedule(OBSERVE_EVERY_MS * 1_000, { name: "checker", alive: true }, () =>
      this.#observe(),
    );
  }

  #check(isDamageKnown: boolean): void {
    const state = this.#world.leader()?.master?.state();
    if (state === undefined) return;
    checkState(state);
    checkListedBackups(this.#operator.repository(), state, isDamageKnown);
    const current = this.#machines.repository(state.backupRepository?.location ?? "");
    checkDamageIsReal(current, state);
    for (const { repository, record } of this.#operator.truncated)
      if (repository === current) checkNoFallback(repository, state, record);
    // A leader that is cut off may not know of a restore yet.
    const states = this.#world.masters.flatMap(({ master }) => master?.state() ?? []);
    const [newest] = states.sort((a, b) => b.eventCount - a.eventCount);
    checkOneWriter(this.#world.agents, newest ?? state, RESTORED);
  }

  /** An agent would take an exception for a failed job. */
  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#world.loop.schedule(0, { name: "checker", alive: true }, () => {
        throw error;
      });
    }
  }
}
