// The members world: a user updates, scales, restarts, replaces and recreates a service with members, and a fault is aimed at
// each step. No two containers may ever have one number, and a member mounts only its own volume.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import { liveUsers } from "../../../src/state/named-volumes/model.ts";
import { withServices } from "../../../src/testkit/built-ins/requests.ts";
import type { Cluster, Fault, FaultName, Moment } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";

export const MEMBERS_TICKS = 40_000;

const check: Check = createCheck("one-task-for-each-number");
const ID = "/data/db";
const FAULTS: readonly FaultName[] = [
  "leader dies",
  "services process dies",
  "partition",
  "partition",
  "agent lost",
  "agent restarts",
  "agent leaves",
  "connection reset",
  "process pause",
];
const MOMENTS: readonly Moment[] = ["launch", "kill", "store write"];
const VOLUME = { container: { type: "MESOS", volumes: [{ name: "data", containerPath: "data" }] } };
const CHECK = { protocol: "MESOS_HTTP", intervalSeconds: 2, timeoutSeconds: 1, maxConsecutiveFailures: 0 };

export class MembersWorld extends ScenarioWorld<{ readonly seed: string; readonly ticks: number }> {
  run(): Promise<RunResult> {
    const random = seededRandom(`members ${this.options.seed}`);
    const tasks = () => ({ readyAfter: between(random, 0, 5_000), stopsAfter: between(random, 0, 2_000) });
    let user: User | undefined;
    const test = (cluster: Cluster, world: ClusterWorld) => {
      user = new User(cluster, world, random);
      return user.play(this.options.ticks * TICK_MS);
    };
    return this.play({ options: { masters: 3, agents: 4, tasks }, test }, () => ({
      launched: user?.launched.size ?? 0,
    }));
  }
}

class User {
  /** The number of each task that has run. */
  readonly launched = new Map<string, string | undefined>();
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #storage: object;
  readonly #volumes = new Set<string>();
  #version = 0;

  constructor(cluster: Cluster, world: ClusterWorld, random: Random) {
    [this.#cluster, this.#world, this.#random] = [cluster, world, random];
    this.#storage = chance(random, 0.5) ? VOLUME : {};
  }

  async play(durationMs: number): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    await this.#apply(3);
    cluster.always(() => this.#check());
    for (const endMs = cluster.now() + durationMs; cluster.now() < endMs;) {
      if (chance(random, 0.15)) await this.#isolateMember();
      // The last steps come when a long partition has made agents unreachable.
      const runMs = pick(random, [5_000, 20_000, 120_000]);
      for (const delayMs of [0, 0.8 * runMs, 0.9 * runMs]) this.#act(delayMs);
      await cluster.run(runMs, { faults: [this.#fault(runMs)] });
    }
    await this.#apply(3);
    const isSettled = () =>
      cluster.service(ID).members.filter(({ number, healthy }) => healthy && number <= 3).length === 3 &&
      this.#running().length === 3;
    await cluster.until(isSettled, { within: "20 minutes" });
  }

  /** Takes a number away and gives it back while its task runs on an unreachable agent. */
  async #isolateMember(): Promise<void> {
    await this.#apply(3);
    await this.#cluster.run("20 s");
    const on = this.#cluster
      .service(ID)
      .members.find(({ number, healthy }) => number === 3 && healthy)?.agent;
    if (on === undefined) return;
    this.#later(60_000, () => this.#apply(2));
    this.#later(65_000, () => this.#apply(3));
    await this.#cluster.run("80 s", { faults: [{ fault: "partition", on, at: 0, for: "79 s" }] });
  }

  #later(delayMs: number, step: () => Promise<unknown>): void {
    const life = { name: "user", alive: true };
    this.#world.loop.schedule(delayMs * 1_000, life, () => void step().catch(() => undefined));
  }

  #apply(instances: number): Promise<unknown> {
    const app = {
      id: ID,
      cmd: "serve",
      cpus: 0.1,
      instances,
      labels: { TEPUI_MEMBERS: "true" },
      env: { V: `${this.#version}` },
      portDefinitions: [{ port: 0 }],
      healthChecks: [CHECK],
      ...this.#storage,
    };
    return this.#cluster.apply(app, { wait: false, force: true });
  }

  /** The requests may fail, or be refused. */
  #act(delayMs: number): void {
    const random = this.#random;
    const send = (method: "POST" | "DELETE", path: string) =>
      withServices(this.#world, (client) => client.send(method, path));
    const member = `/v2/members${ID}/${between(random, 1, 4)}`;
    const scale = () => this.#apply(between(random, 1, 5));
    const update = () => {
      this.#version++;
      return this.#apply(3);
    };
    const steps = [
      scale,
      scale,
      update,
      () => send("POST", `${member}/restart?force=true`),
      () => send("POST", `${member}/replace?force=true`),
      () => send("DELETE", `/v2/apps${ID}/tasks?wipe=true`),
      () => send("DELETE", `/v2/apps${ID}?force=true`).then(() => this.#apply(3)),
    ];
    this.#later(delayMs, pick(random, steps));
  }

  #fault(runMs: number): Fault {
    const random = this.#random;
    const moment = pick(random, MOMENTS);
    const start = pick(random, [{ before: moment }, { after: moment }, { at: between(random, 0, 600) }]);
    return {
      fault: pick(random, FAULTS),
      for: pick(random, [between(random, 200, 4_000), runMs - 1_000]),
      ...start,
    };
  }

  #running() {
    return this.#world.agents.flatMap(({ runtime }) => runtime.running());
  }

  #check(): boolean {
    const state = this.#world.state();
    const { namedVolumes } = state;
    // A replacement declares the old task gone, which fences it.
    const fenced: readonly string[] = [...namedVolumes.values()].flatMap(({ name, users }) =>
      name.includes("-replaced-") ? users.map(({ taskId }) => taskId) : [],
    );
    for (const { taskId, spec } of this.#running()) this.launched.set(taskId, spec.environment.TEPUI_MEMBER);
    const holders = this.#running().flatMap(({ taskId }) => (fenced.includes(taskId) ? [] : taskId));
    const numbers = holders.map((id) => this.launched.get(id));
    check(new Set(numbers).size === numbers.length, "two tasks have one number", () => ({
      holders,
      numbers,
    }));
    for (const volume of namedVolumes.values()) {
      this.#volumes.add(volume.persistenceId);
      const users = liveUsers(state, volume).flatMap(({ taskId }) => this.launched.get(taskId) ?? []);
      check(
        users.every((number) => volume.name === `data/data-${number}`),
        "a member mounts another's volume",
        () => ({ volume: volume.name, users }),
      );
    }
    check(namedVolumes.size >= this.#volumes.size, "a volume was deleted", () => ({}));
    return true;
  }
}
