// The budgets world: an operator drains agents, moves volumes and updates a replicated database, often at the same moment, and
// a fault follows each step closely. No fault stops a container, so only a planned stop can take the database below its minimum.
import { DRAINS_PATH, isPreparing } from "../../../src/kernel/agents/drain-run.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { Agent } from "../../../src/state/model.ts";
import type { Cluster, Fault, FaultName } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";

export const BUDGETS_TICKS = 40_000;

const check: Check = createCheck("planned-stops-keep-the-minimum");
const [INSTANCES, MINIMUM] = [3, 2];
const FAULTS: readonly FaultName[] = [
  "leader dies",
  "services process dies",
  "partition",
  "agent restarts",
  "connection reset",
  "process pause",
];
const CHECK = { intervalSeconds: 2, timeoutSeconds: 1, gracePeriodSeconds: 60, maxConsecutiveFailures: 0 };
const VOLUME = { containerPath: "data", mode: "RW" };
const RESIDENT = { container: { type: "MESOS", volumes: [{ ...VOLUME, persistent: { size: 10 } }] } };
const MEMBERS = {
  labels: { TEPUI_MEMBERS: "true" },
  container: { type: "MESOS", volumes: [{ ...VOLUME, name: "data" }] },
};

export class BudgetsWorld extends ScenarioWorld<{ readonly seed: string; readonly ticks: number }> {
  run(): Promise<RunResult> {
    const random = seededRandom(`budgets ${this.options.seed}`);
    const tasks = () => ({ readyAfter: between(random, 0, 20_000), stopsAfter: between(random, 0, 2_000) });
    let operator: Operator | undefined;
    const test = (cluster: Cluster, world: ClusterWorld) => {
      operator = new Operator(cluster, world, random);
      return operator.play(this.options.ticks * TICK_MS);
    };
    return this.play({ options: { masters: 3, agents: 4, tasks }, test }, () => ({ ...operator?.counts }));
  }
}

class Operator {
  readonly counts = { stops: 0, waits: 0 };
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #random: Random;
  readonly #app: object;
  readonly #faults: readonly FaultName[];
  readonly #hasMembers: boolean;
  #version = 0;

  constructor(cluster: Cluster, world: ClusterWorld, random: Random) {
    [this.#cluster, this.#world, this.#random] = [cluster, world, random];
    this.#hasMembers = chance(random, 2 / 3);
    const protocol = pick(random, ["HTTP", "MESOS_HTTP"]);
    // The scheduler's own checks fail across a partition, and an instance that counts as unhealthy may always stop.
    this.#faults = FAULTS.filter((fault) => protocol !== "HTTP" || fault !== "partition");
    this.#app = {
      id: "/data/db",
      role: "data",
      cmd: "serve",
      cpus: 0.1,
      instances: INSTANCES,
      constraints: [["hostname", "UNIQUE"]],
      portDefinitions: [{ port: 0 }],
      healthChecks: [{ ...CHECK, protocol }],
      ...(this.#hasMembers ? MEMBERS : RESIDENT),
    };
  }

  async play(durationMs: number): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    await cluster.apply(this.#app);
    await cluster.until(() => this.#serving() === INSTANCES);
    await cluster.run("2 s");
    this.#watchStops();
    for (const endMs = cluster.now() + durationMs; cluster.now() < endMs;) {
      this.#reactivate((agent) => agent.deactivation?.drain?.state === "drained" && chance(random, 0.7));
      for (let steps = between(random, 1, 3); steps > 0; steps--) this.#act();
      await cluster.run(between(random, 5_000, 40_000), { faults: [this.#fault()] });
      if (this.#agents().some(({ drainRun }) => drainRun && isPreparing(drainRun))) this.counts.waits++;
    }
    // Every drain that waits must complete once the others have ended.
    await cluster.until(
      () => {
        this.#reactivate(({ deactivation }) => deactivation?.drain?.state === "drained");
        return this.#serving() === INSTANCES && this.#agents().every((each) => !each.deactivation);
      },
      { within: "20 minutes" },
    );
  }

  #watchStops(): void {
    let before = INSTANCES;
    this.#cluster.always(() => {
      const serving = this.#serving();
      if (serving < before) this.counts.stops++;
      before = serving;
      check(serving >= MINIMUM, "a planned stop has left too few healthy instances", () => ({ serving }));
      return true;
    });
  }

  /** The operator's requests may fail, or be refused. */
  #act(): void {
    const [{ operator }, random] = [this.#world, this.#random];
    const keepVolumes = !this.#hasMembers || chance(random, 1 / 2);
    const move = () => operator.post(`/tepui/v1/volumes/move?name=data-${between(random, 1, INSTANCES)}`, {});
    const drain = () => operator.post(DRAINS_PATH, { agent: pick(random, this.#agents()).id, keepVolumes });
    const update = () =>
      this.#cluster.apply({ ...this.#app, env: { V: `${++this.#version}` } }, { wait: false, force: true });
    const step = pick(random, this.#hasMembers ? [drain, update, move] : [drain, update]);
    const life = { name: "operator", alive: true };
    const delayUs = pick(random, [0, 2_000, 20_000, 200_000]);
    this.#world.loop.schedule(delayUs, life, () => void step().catch(() => undefined));
  }

  #fault(): Fault {
    const random = this.#random;
    const moment = chance(random, 1 / 3) ? ({ before: "kill" } as const) : { at: between(random, 0, 600) };
    return { fault: pick(random, this.#faults), for: between(random, 200, 8_000), ...moment };
  }

  #reactivate(isDue: (agent: Agent) => boolean): void {
    for (const { id: agentId } of this.#agents().filter(isDue))
      void this.#world.leader()?.master?.submit({ kind: "reactivate-agent", agentId });
  }

  /** An agent that is killed during its first registration leaves an id behind. */
  #agents(): readonly Agent[] {
    return [...this.#world.state().agents.values()].filter(
      ({ connection }) => connection.kind !== "unreachable",
    );
  }

  #serving(): number {
    const { agents, probes } = this.#world;
    return agents.flatMap(({ runtime }) => runtime.running()).filter(({ taskId }) => probes.isServing(taskId))
      .length;
  }
}
