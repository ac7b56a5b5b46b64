// The pools world: work of each kind comes and goes on a pool whose cloud misbehaves and loses machines, while the leader and
// the process that runs the pool die, often in the middle of a call to the cloud. checks.ts says what must hold.
import { assertDefined } from "../../../src/kernel/assert.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { Command } from "../../../src/state/commands.ts";
import type { SimulatedPool } from "../../../src/testkit/pools/simulated-pool.ts";
import type { Cluster, Fault, FaultName } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";
import { Checks } from "./checks.ts";
import { MisbehavingCloud } from "./cloud.ts";
import { MACHINE_CPUS, MAX, Work } from "./work.ts";

export const POOLS_TICKS = 120_000;

/** While the cloud misbehaves. */
const LOSSES_MAX = 3;
const FAULTS: readonly FaultName[] = [
  "leader dies",
  "services process dies",
  "partition",
  "agent restarts",
  "connection reset",
  "clock jump",
];

interface Features {
  readonly isEphemeral: boolean;
  /** An agent outside the pool, which is never lost. */
  readonly hasOwnAgent: boolean;
  readonly hasDaemon: boolean;
  /** What starts on the empty pool, before the cloud misbehaves. */
  readonly opening: "database" | "blocked gang" | "nothing";
  readonly createMs: number;
}

export class PoolsWorld extends ScenarioWorld<{ readonly seed: string; readonly ticks: number }> {
  run(): Promise<RunResult> {
    const random = seededRandom(`pools ${this.options.seed}`);
    const features: Features = {
      isEphemeral: chance(random, 1 / 3),
      hasOwnAgent: chance(random, 1 / 2),
      hasDaemon: chance(random, 1 / 2),
      opening: pick(random, ["database", "database", "blocked gang", "nothing"] as const),
      createMs: pick(random, [0, 0, 100_000]),
    };
    const batch = {
      machine: `cpus:${MACHINE_CPUS};mem:8G`,
      max: MAX,
      ephemeral: features.isEphemeral,
      bootSeconds: 90,
      idleSeconds: pick(random, [0, 20]),
      bootsAfter: between(random, 1_000, 40_000),
    };
    let users: Users | undefined;
    const test = (cluster: Cluster, world: ClusterWorld) => {
      users = new Users(cluster, world, random, features);
      return users.play(this.options.ticks * TICK_MS);
    };
    const options = {
      masters: 3,
      agents: [{ cpus: 1, count: Number(features.hasOwnAgent) }],
      pools: { batch },
    };
    return this.play({ options, test }, () => ({
      ...users?.counts,
      cloudFailures: users?.cloud.failures ?? 0,
      lostMachines: users?.cloud.lost.size ?? 0,
    }));
  }
}

class Users {
  readonly counts = { deletions: 0 };
  readonly cloud: MisbehavingCloud;
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #features: Features;
  readonly #pool: SimulatedPool;
  readonly #work: Work;
  readonly #checks: Checks;

  constructor(cluster: Cluster, world: ClusterWorld, random: Random, features: Features) {
    this.#cluster = cluster;
    this.#world = world;
    this.#random = random;
    this.#features = features;
    this.#pool = assertDefined(world.pools.get("batch"), "the pool");
    this.#work = new Work(cluster, random, !features.isEphemeral);
    this.cloud = new MisbehavingCloud({
      pool: this.#pool,
      random,
      createMs: features.createMs,
      sleep: (ms) => new Promise((resolve) => this.#after(ms, resolve)),
      powerOff: (machine) => world.removeAgent(machine),
      onCall: () => this.#strike(),
      beforeDeletion: (name) => {
        this.counts.deletions++;
        this.#after(0, this.#checks.deletion(name));
      },
    });
    this.#checks = new Checks({ cluster, pool: this.#pool, cloud: this.cloud, work: this.#work });
  }

  async play(durationMs: number): Promise<void> {
    const cluster = this.#cluster;
    this.#pool.restart(this.cloud);
    cluster.always(() => this.#checks.size(this.#features.hasOwnAgent ? 0 : 1));
    await this.#open();
    this.cloud.misbehaves = true;
    for (const endMs = cluster.now() + durationMs; cluster.now() < endMs;) {
      await this.#work.act();
      this.#loseMachine();
      if (chance(this.#random, 1 / 3)) this.#markGone();
      await cluster.run(between(this.#random, 10_000, 150_000), { faults: [this.#fault()] });
    }
    this.cloud.misbehaves = false;
    if (!this.#features.hasOwnAgent) await this.#loseAllMachines();
    await this.#checks.settle();
    await this.#work.stopServices();
    await this.#deleteLostData();
    await this.#checks.settle();
  }

  async #open(): Promise<void> {
    const { hasDaemon, opening } = this.#features;
    if (hasDaemon) await this.#work.startDaemon();
    if (opening === "blocked gang") await this.#work.blockGang();
    if (opening !== "database") return;
    await this.#work.startDatabase(between(this.#random, 2, 3));
    await this.#checks.membersStartApart();
  }

  /** The first loss comes early and prefers data, so that the lists have time to omit a kept machine. */
  #loseMachine(): void {
    const random = this.#random;
    const { size } = this.cloud.lost;
    const names = [...this.#pool.servers.keys()];
    const withData = names.filter((name) => size === 0 && this.#checks.hasData(name));
    if (names.length === 0 || size >= LOSSES_MAX || !chance(random, size === 0 ? 1 / 2 : 1 / 6)) return;
    const name = pick(random, withData.length > 0 ? withData : names);
    this.cloud.lose(name, pick(random, ["hangs", "hangs", "vanishes"] as const));
  }

  /** No new work follows, which would rent a machine anyway. */
  async #loseAllMachines(): Promise<void> {
    await this.#work.scaleWeb(2);
    await this.#checks.settle();
    const how = pick(this.#random, ["hangs", "vanishes"] as const);
    for (const name of [...this.#pool.servers.keys()]) this.cloud.lose(name, how);
  }

  /** An operator gives up the agents of the lost machines that have volumes, as the problems advise. */
  #markGone(): void {
    for (const { name, id, state } of this.#cluster.agents()) {
      const hasVolumes = this.#cluster.volumes({ agent: name }).length > 0;
      if (this.cloud.lost.has(name) && state !== "connected" && hasVolumes)
        this.#submit({ kind: "mark-agent-gone", agentId: asId(id) });
    }
  }

  async #deleteLostData(): Promise<void> {
    this.#markGone();
    await this.#cluster.run(10_000);
    for (const { name } of this.#cluster.pool("batch").machines.filter(({ phase }) => phase === "kept")) {
      this.#checks.released.add(name);
      this.#submit({ kind: "delete-pool-machine", pool: "batch", name });
    }
  }

  #submit(command: Command): void {
    void this.#world.leader()?.master?.submit(command);
  }

  /** Kills the runner or the leader while the cloud works. */
  #strike(): void {
    const random = this.#random;
    const leader = this.#world.leader();
    if (!this.cloud.misbehaves || !chance(random, 0.2)) return;
    const isLeader = chance(random, 1 / 2);
    this.#after(between(random, 0, 1_000), () => (isLeader ? leader?.kill() : this.#pool.restart(null)));
    this.#after(between(random, 1_000, 30_000), () =>
      isLeader ? leader?.start() : this.#pool.restart(this.cloud),
    );
  }

  #fault(): Fault {
    const random = this.#random;
    const moment = chance(random, 1 / 3) ? ({ after: "launch" } as const) : { at: between(random, 0, 9_000) };
    const faults = FAULTS.filter((each) => each !== "agent restarts" || this.#features.hasOwnAgent);
    return { fault: pick(random, faults), for: between(random, 200, 20_000), ...moment };
  }

  #after(ms: number, action: () => void): void {
    this.#world.loop.schedule(ms * 1_000, { name: "cloud", alive: true }, action);
  }
}
