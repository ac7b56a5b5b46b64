// A quick cluster with the pool `batch` of 8-CPU machines, which boot in 90 s.
import { expect } from "vitest";
import { checkInvariants } from "../../../../simulations/checkers/state/check-invariants.ts";
import { QueueWorld, workloadOfTask } from "../../../../simulations/worlds/queue/world.ts";
import { parseResources } from "../../../../src/allocator/index.ts";
import { poolInfo } from "../../../../src/explain/cluster/pools.ts";
import { Explainer } from "../../../../src/explain/queue/explainer.ts";
import { assert, assertDefined } from "../../../../src/kernel/assert.ts";
import type { Command } from "../../../../src/state/commands.ts";
import type { PoolSettings } from "../../../../src/state/pools/types.ts";
import { QuickCloud } from "../../../../src/testkit/quick/cloud.ts";

export const MINUTE = 60_000;

type Settings = Partial<Omit<PoolSettings, "machine">> & {
  readonly machine?: string;
  readonly attributes?: Record<string, string>;
};

export class Scene {
  readonly #runMs = new Map<string, number>();
  readonly world = new QueueWorld({
    policy: { preemption: true },
    idlePassMs: 60 * MINUTE,
    roles: ["a", "b"],
    latencyMs: 1,
    hasStores: true,
    behaviorOf: (taskId) => ({ runMs: this.#runMs.get(workloadOfTask(taskId)) ?? Number.POSITIVE_INFINITY }),
  });
  readonly cluster = this.world.cluster;
  readonly started = new Set<string>();
  cloud = { servers: new Set<string>() };
  finished = 0;
  killed = 0;
  drains = 0;
  /** The most machines that `batch` has had. */
  largest = 0;

  constructor(settings: Settings = {}, cloud?: "no cloud") {
    this.put(settings);
    if (cloud === undefined) this.cloud = new QuickCloud(this.cluster, this.world.fleet, () => 90_000);
    this.cluster.listeners.push({
      onEvent: (event) => {
        this.largest = Math.max(this.largest, this.phases().length);
        if (event.kind === "TaskLaunched") this.started.add(workloadOfTask(event.taskId));
        if (event.kind === "DrainRequested") this.drains++;
        if (event.kind !== "TaskStatusUpdated") return;
        if (event.status.state === "TASK_FINISHED") this.finished++;
        if (event.status.state === "TASK_KILLED") this.killed++;
      },
    });
  }

  put({ name = "batch", machine: text, attributes = {}, ...changes }: Settings): void {
    const before = this.cluster.state.pools?.get(name)?.settings;
    const resources = parseResources(text ?? "cpus:8;mem:8192");
    assert(resources.ok, "the machine is invalid");
    const machine = { resources: resources.value, attributes };
    this.submit({
      kind: "put-pool",
      settings: { name, min: 0, max: 10, order: 0, ...before, machine, ...changes },
    });
  }

  submit(command: Command): void {
    expect(this.cluster.submit(command)).toMatchObject({ kind: "accepted" });
  }

  namespace(name: string, max: object): void {
    this.submit({ kind: "create-namespace", name, members: [], policy: { max }, quota: null, force: true });
  }

  job(id: string, run: object, runMs = 30 * MINUTE): void {
    this.#runMs.set(id, runMs);
    this.world.runJob(id, { role: "a", cpus: 1, mem: 128, ...run });
  }

  service(id: string, app: object): void {
    this.world.putService(id, { role: "a", mem: 128, ...app });
  }

  async run(ms: number): Promise<void> {
    await this.cluster.run(ms);
    if (ms >= MINUTE) checkInvariants(this.cluster.state);
  }

  pool(name = "batch") {
    return assertDefined(this.cluster.state.pools?.get(name), "the pool");
  }

  machines() {
    return this.pool().sizing?.machines ?? [];
  }

  phases(): string[] {
    return this.machines().map(({ phase }) => phase);
  }

  agentId() {
    return assertDefined(this.machines()[0]?.agentId, "the first machine has no agent");
  }

  info(name = "batch") {
    return poolInfo(this.cluster.state, this.pool(name), this.cluster.clock.wallMs());
  }

  running(): number {
    const tasks = [...this.cluster.state.frameworks.values()].flatMap((each) => [...each.tasks.values()]);
    return tasks.filter(({ state, kill }) => state === "TASK_RUNNING" && kill === null).length;
  }

  why(name: string): string {
    const { state, now } = this.cluster;
    for (const { frameworkId, demands } of state.preemption.statements.values())
      for (const demand of demands.filter((each) => each.name.includes(name))) {
        const [{ text, details }] = new Explainer(state, now).explainDemand(frameworkId, demand).reasons;
        return [text, ...details].join(" | ");
      }
    return "nothing waits";
  }
}
