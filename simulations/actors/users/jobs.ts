// A user of the jobs framework: defines, starts and removes jobs. An acknowledged run must succeed.
import type { Run } from "../../../src/frameworks/jobs/core/model.ts";
import type { RunningJobs } from "../../../src/frameworks/jobs/core/ports.ts";
import { parseJob } from "../../../src/frameworks/jobs/definitions/parse.ts";
import { between } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { JOBS, type MixedMachine } from "../../worlds/mixed/machine.ts";
import { CPUS, environmentOf, type Goal, LAB, SHOP, type UserObject, VOLUME } from "./objects.ts";
import { User } from "./user.ts";

const check: Check = createCheck("acknowledged");

export const CRON = "cron";
const SCHEDULE = {
  id: "often",
  interval: "R/2025-01-01T00:00:00Z/PT6S",
  concurrencyPolicy: "FORBID",
  missedRuns: "ALL",
};
/** Some runs outlast a restore. */
const RUN_MS = [200, 2_000, 20_000];

export class JobsUser extends User<RunningJobs> {
  readonly store = JOBS;
  protected readonly prefix = "job/";
  protected readonly objects: readonly UserObject[] = [
    { kind: "job", namespace: "", name: CRON, hasVolume: false },
    { kind: "job", namespace: SHOP, name: "report", hasVolume: true },
    { kind: "job", namespace: LAB, name: "report", hasVolume: false },
    { kind: "job", namespace: "", name: "report", hasVolume: false },
  ];
  /** The acknowledged runs that have not ended, by id. */
  #runs = new Map<string, UserObject>();

  override mark(): () => void {
    const [rollBack, runs] = [super.mark(), new Map(this.#runs)];
    return () => {
      rollBack();
      this.#runs = runs;
    };
  }

  override checkStore(): void {
    super.checkStore();
    for (const id of this.#runs.keys()) {
      const [entry] = this.options.replica.stored(this.store, `run/${id}`);
      check(entry !== undefined, "an acknowledged run is not in the store", () => ({ id }));
      const { end }: Run = JSON.parse(entry.value);
      if (end === undefined) continue;
      check(end.outcome === "succeeded", "a run with unlimited retries has failed", () => ({ id, end }));
      this.#runs.delete(id);
    }
  }

  override whyNotDone(running: readonly SimContainer[]): string | null {
    const [id] = [...this.#runs].find(([, { namespace }]) => namespace !== LAB) ?? [];
    return super.whyNotDone(running) ?? (id === undefined ? null : `the run ${id} has not ended`);
  }

  protected override areExpected(_object: UserObject, goal: Goal, markers: readonly unknown[]): boolean {
    return goal !== null || markers.length === 0;
  }

  protected coreOf({ jobs }: MixedMachine): RunningJobs | undefined {
    return jobs;
  }

  protected drawCount({ namespace }: UserObject): number {
    return between(this.options.random, 1, namespace === LAB ? 5 : 2);
  }

  protected async apply(jobs: RunningJobs, object: UserObject, goal: Goal): Promise<void> {
    const id = object.namespace === "" ? object.name : `${object.namespace}.${object.name}`;
    if (goal === null) {
      for (const [runId, owner] of this.#runs) if (owner === object) this.#runs.delete(runId);
      // The only possible refusal is that the job does not exist.
      await jobs.remove(id, { stopRuns: true });
      return;
    }
    const parsed = parseJob({ id, run: runSpecOf(object, goal), schedules: id === CRON ? [SCHEDULE] : [] });
    const defined = parsed.ok ? await jobs.define(parsed.value, "upsert") : parsed;
    if (!defined.ok) throw new Error(JSON.stringify(defined.error));
    if (id === CRON) return;
    const started = await jobs.start(id);
    if (!started.ok) throw new Error(JSON.stringify(started.error));
    this.#runs.set(started.value.id, object);
  }
}

function runSpecOf(object: UserObject, { release, count }: NonNullable<Goal>): object {
  return {
    cmd: "simulated",
    cpus: CPUS,
    mem: 32,
    instances: count,
    role: object.namespace || "*",
    env: environmentOf(object, release, RUN_MS[release % RUN_MS.length] ?? 0),
    docker: { image: "job" },
    networks: [{ mode: "container/bridge" }],
    volumes: object.hasVolume ? [VOLUME] : [],
    restart: { policy: "ON_FAILURE", maxBackoffSeconds: 5 },
  };
}
