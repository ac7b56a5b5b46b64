// The pools world: jobs, gangs and a service come and go on a pool whose cloud misbehaves, while the leader and the process
// that runs the pool die, often in the middle of a call to the cloud. No machine may leak, and no busy one may be deleted.
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { SimulatedPool } from "../../../src/testkit/pools/simulated-pool.ts";
import type { Cluster, Fault, FaultName } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";
import { FOREIGN, MisbehavingCloud } from "./cloud.ts";

export const POOLS_TICKS = 120_000;

const check: Check = createCheck("pools-leak-and-lose-nothing");
const MAX = 4;
const FAULTS: readonly FaultName[] = [
  "leader dies",
  "services process dies",
  "partition",
  "agent restarts",
  "connection reset",
  "clock jump",
];

export class PoolsWorld extends ScenarioWorld<{ readonly seed: string; readonly ticks: number }> {
  run(): Promise<RunResult> {
    const random = seededRandom(`pools ${this.options.seed}`);
    const batch = {
      ...{ machine: "cpus:4;mem:8G", max: MAX, ephemeral: chance(random, 1 / 2), bootSeconds: 90 },
      ...{ idleSeconds: pick(random, [0, 20]), bootsAfter: between(random, 1_000, 40_000) },
    };
    let users: Users | undefined;
    const test = (cluster: Cluster, world: ClusterWorld) => {
      users = new Users(cluster, world, random);
      return users.play(this.options.ticks * TICK_MS);
    };
    const options = { masters: 3, agents: [{ cpus: 1 }], pools: { batch } };
    return this.play({ options, test }, () => ({
      ...users?.counts,
      cloudFailures: users?.cloud.failures ?? 0,
    }));
  }
}

class Users {
  readonly counts = { jobs: 0, deletions: 0 };
  readonly cloud: MisbehavingCloud;
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #pool: SimulatedPool;

  constructor(cluster: Cluster, world: ClusterWorld, random: Random) {
    [this.#cluster, this.#world, this.#random] = [cluster, world, random];
    this.#pool = assertDefined(world.pools.get("batch"), "the pool");
    this.cloud = new MisbehavingCloud({
      pool: this.#pool,
      random,
      sleep: (ms) => new Promise((resolve) => this.#after(ms, resolve)),
      onCall: () => this.#strike(),
      beforeDeletion: (name) => this.#checkDeletion(name),
    });
  }

  async play(durationMs: number): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    this.#pool.restart(this.cloud);
    cluster.always(() => {
      const { size } = this.#pool.servers;
      check(size <= MAX, "the cloud has more machines than the maximum", () => ({ size }));
      return true;
    });
    for (const endMs = cluster.now() + durationMs; cluster.now() < endMs;) {
      await this.#act();
      await cluster.run(between(random, 10_000, 150_000), { faults: [this.#fault()] });
    }
    this.cloud.misbehaves = false;
    await this.#scale(0);
    const jobs = Array.from({ length: this.counts.jobs }, (_, at) => `j${at}`);
    const isDone = () => jobs.every((job) => cluster.job(job).active === 0);
    await cluster.until(isDone, { within: "90 minutes" });
    await cluster.until(() => this.#pool.servers.size + cluster.pool("batch").size === 0, {
      within: "30 minutes",
    });
    const { problems } = cluster.pool("batch");
    check(problems.length === 0, "a problem remains", () => ({ problems }));
  }

  async #act(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    if (chance(random, 1 / 4)) return await this.#scale(between(random, 0, 3));
    const [id, instances] = [`j${this.counts.jobs++}`, between(random, 1, 4)];
    const run = { cmd: `sleep ${between(random, 5, 90)}`, cpus: pick(random, [1, 2, 4]), mem: 64, instances };
    await cluster.apply({ id, run: { ...run, gang: instances > 1 && chance(random, 1 / 2) } });
    await cluster.startJob(id);
  }

  async #scale(instances: number): Promise<void> {
    await this.#cluster.apply(
      { id: "/web", cmd: "serve", cpus: 1.5, instances },
      { wait: false, force: true },
    );
  }

  /** Kills the runner or the leader while the cloud works. */
  #strike(): void {
    const [random, leader] = [this.#random, this.#world.leader()];
    if (!this.cloud.misbehaves || !chance(random, 0.2)) return;
    const isLeader = chance(random, 1 / 2);
    this.#after(between(random, 0, 1_000), () => (isLeader ? leader?.kill() : this.#pool.restart(null)));
    this.#after(between(random, 1_000, 30_000), () =>
      isLeader ? leader?.start() : this.#pool.restart(this.cloud),
    );
  }

  #checkDeletion(name: string): void {
    const tasks =
      this.#pool.servers
        .get(name)
        ?.runtime.running()
        .map(({ taskId }) => taskId) ?? [];
    this.counts.deletions++;
    // The runner would take an exception for a failure of the cloud.
    this.#after(0, () => {
      check(!FOREIGN.includes(name), "a foreign machine is deleted", () => ({ name }));
      check(tasks.length === 0, "a busy machine is deleted", () => ({ name, tasks }));
    });
  }

  #fault(): Fault {
    const random = this.#random;
    const moment = chance(random, 1 / 3) ? ({ after: "launch" } as const) : { at: between(random, 0, 9_000) };
    return { fault: pick(random, FAULTS), for: between(random, 200, 20_000), ...moment };
  }

  #after(ms: number, action: () => void): void {
    this.#world.loop.schedule(ms * 1_000, { name: "cloud", alive: true }, action);
  }
}
