// A user of the jobs framework: defines, starts and removes jobs. An acknowledged run must succeed.
import type { Run } from "../../../src/frameworks/jobs/core/model.ts";
import type { RunningJobs } from "../../../src/frameworks/jobs/core/ports.ts";
import { parseJob } from "../../../src/frameworks/jobs/definitions/parse.ts";
import { JOBS_STORE } from "../../../src/frameworks/jobs/place-task.ts";
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { type Check, createCheck } from "../../checkers/check.ts";
import { totalCpus } from "../../checkers/preemption/usage.ts";
import type { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import {
  environmentOf,
  type Goal,
  GRACE_SECONDS,
  LAB,
  nameOf,
  objectOf,
  SHOP,
  trainingRoles,
  type UserObject,
  VOLUME,
  type Waiting,
  type Work,
} from "./objects.ts";
import { networksOf } from "./placement.ts";
import { checkValid, type Response, User, type UserOptions } from "./user.ts";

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
/** An array has more tasks than a simulation can finish. */
export const ARRAY = "array";
const ARRAY_TASKS = 5_000;
const ARRAY_RUN_MS = [30_000, 30_000, 3_600_000];
/** These jobs have large tasks, or are gangs. */
const TRAINING = "train";

export class JobsUser extends User<RunningJobs> {
  readonly store = JOBS_STORE;
  protected readonly prefix = "job/";
  /** The acknowledged runs that have not ended, by id. */
  #runs = new Map<string, UserObject>();

  constructor(options: UserOptions) {
    const { volumes, nestedRoles, cron, gangs, oneService } = options.has;
    super(options, [
      ...(cron ? [objectOf("job", "*", CRON)] : []),
      ...(gangs ? trainingRoles(nestedRoles).map((role, at) => objectOf("job", role, TRAINING + at)) : []),
      ...(oneService ? [] : [objectOf("job", LAB, "report"), objectOf("job", SHOP, "report", volumes)]),
      objectOf("job", "*", "report"),
    ]);
  }

  /** Fills the cluster, or a role's quota. */
  startArray(): void {
    const { random, has } = this.options;
    const role = pick(random, [
      ...(has.oneService ? [] : [LAB, SHOP]),
      "*",
      ...trainingRoles(has.nestedRoles),
    ]);
    const object = objectOf("job", role, ARRAY + this.goals.size);
    // Tasks that end would give a move room without preemption.
    const times = this.#drawTimes(has.atQuota ? ARRAY_RUN_MS.slice(-1) : ARRAY_RUN_MS);
    this.want(object, { work: this.define(object, times), count: ARRAY_TASKS });
  }

  /** Each call takes the next step that is due: an endless task, a job for its whole agent, and then two small jobs. */
  provokeIdleHold(): void {
    const { view } = this.options;
    const agent = view.agents().at(-1);
    if (agent === undefined) return;
    const start = (name: string, fields: Partial<Work>) => this.#startOnce(name, agent.hostname, fields);
    start("endless", { runMs: 3_600_000 });
    if (view.tasksOf(provoking("endless")).length > 0) start("large", { cpus: agent.cpus, runMs: 200 });
    if (![...view.state.preemption.holds.values()].some(({ name }) => name === nameOf(provoking("large"))))
      return;
    start("short", { runMs: 200, timeLimitSeconds: 60 });
    start("unlimited", { runMs: 200 });
  }

  /** Each call takes the next step that is due: a gang that fills an agent, and then an urgent job for one of its CPUs. */
  provokeGangVictim(): void {
    const { view } = this.options;
    const [agent] = view.agents();
    if (agent === undefined) return;
    const { hostname, cpus } = agent;
    const used = totalCpus(view.tasks().filter(({ agentId }) => agentId === agent.id));
    const size = Math.floor(cpus - used);
    if (size >= 2) this.#startOnce("gang", hostname, { gang: true, runMs: 3_600_000, termMs: -1 }, size);
    if (size < 1 && view.tasksOf(provoking("gang")).length > 0)
      this.#startOnce("urgent", hostname, { priority: 1, runMs: 200 });
  }

  #startOnce(name: string, hostname: string, fields: Partial<Work>, count = 1): void {
    const object = provoking(name);
    if ([...this.goals.keys()].some((each) => each.name === object.name)) return;
    const work = this.define(object, { ...fields, constraints: [["hostname", "LIKE", hostname]] });
    this.want(object, { work, count });
  }

  removeArrays(): void {
    for (const object of this.goals.keys()) if (object.name.startsWith(ARRAY)) this.want(object, null);
  }

  waiting(): readonly Waiting[] {
    const active = [...(this.core?.state().runs.values() ?? [])].filter(({ run }) => run.end === undefined);
    return active.flatMap(({ run, live, finished }) => {
      const work = this.options.view.workIn(run.work.env);
      const missing = run.work.instances - live - finished;
      if (work === undefined || missing === 0 || run.stopping !== undefined) return [];
      return work.gang && live > 0 ? [] : { work, together: work.gang ? run.work.instances : 1 };
    });
  }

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
      const [entry] = this.stored(`run/${id}`);
      check(entry !== undefined, "an acknowledged run is not in the store", () => ({ id }));
      const { end }: Run = JSON.parse(entry.value);
      if (end === undefined) continue;
      check(end.outcome === "succeeded", "a run with unlimited retries has failed", () => ({ id, end }));
      this.#runs.delete(id);
    }
  }

  override whyNotDone(running: readonly SimContainer[]): string | null {
    const waiting = this.waiting().map(({ work }) => nameOf(work));
    const [id] = [...this.#runs].find(([, object]) => !waiting.includes(nameOf(object))) ?? [];
    return super.whyNotDone(running) ?? (id === undefined ? null : `the run ${id} has not ended`);
  }

  protected override areExpected(): boolean {
    return true;
  }

  protected coreOf({ jobs }: FrameworksMachine): RunningJobs | undefined {
    return jobs;
  }

  protected drawFields({ name }: UserObject): Partial<Work> {
    const { random } = this.options;
    const times = this.#drawTimes(RUN_MS);
    if (!name.startsWith(TRAINING)) return times;
    if (chance(random, 1 / 3)) return { ...times, cpus: between(random, 3, 4) };
    return {
      ...times,
      gang: true,
      cpus: pick(random, [1, 2, 2]),
      ...(chance(random, 1 / 3) && { colocateBy: "rack" }),
    };
  }

  #drawTimes(choicesMs: readonly number[]): Partial<Work> {
    const { random, has } = this.options;
    const runMs = pick(random, choicesMs);
    if (!has.timeLimits) return { runMs };
    const timeLimitSeconds = Math.ceil((runMs / 1_000) * pick(random, [0.5, 1.1, 1.1, 1.1, 3]));
    return { runMs, backfill: chance(random, 1 / 4), ...(chance(random, 5 / 6) && { timeLimitSeconds }) };
  }

  protected drawCount({ namespace, gang }: Work): number {
    return between(this.options.random, gang ? 2 : 1, gang || namespace === LAB ? 4 : 2);
  }

  protected async apply(jobs: RunningJobs, object: UserObject, goal: Goal): Promise<Response> {
    const id = nameOf(object);
    if (goal === null) {
      for (const [runId, owner] of this.#runs) if (owner === object) this.#runs.delete(runId);
      // The only possible refusal is that the job does not exist.
      await jobs.remove(id, { stopRuns: true });
      return "acknowledged";
    }
    const parsed = parseJob({ id, run: runSpecOf(goal), schedules: id === CRON ? [SCHEDULE] : [] });
    checkValid(parsed.ok, "a job was refused", () => ({ id, parsed }));
    const defined = await jobs.define(parsed.value, "upsert");
    if (!defined.ok) throw new Error(JSON.stringify(defined.error));
    if (id === CRON) return "acknowledged";
    const started = await jobs.start(id);
    if (!started.ok) throw new Error(JSON.stringify(started.error));
    if (!overruns(goal.work)) this.#runs.set(started.value.id, object);
    return "acknowledged";
  }
}

/** A job that provokes a rare situation. It is removed with the arrays. */
function provoking(name: string): UserObject {
  return objectOf("job", "*", ARRAY + name);
}

function overruns({ runMs = 0, timeLimitSeconds = Infinity }: Work): boolean {
  return runMs >= timeLimitSeconds * 1_000;
}

function runSpecOf({ work, count }: NonNullable<Goal>): object {
  const {
    cpus,
    mem,
    gpus,
    role,
    priority,
    gang,
    colocateBy,
    timeLimitSeconds,
    backfill,
    constraints = [],
  } = work;
  return {
    ...{ cpus, mem, gpus, role, priority, gang, colocateBy, timeLimitSeconds, backfill },
    cmd: "simulated",
    instances: count,
    env: environmentOf(work),
    docker: { image: "job" },
    networks: work.gang && !work.usesClusterNetwork ? [{ mode: "host" }] : networksOf(work),
    volumes: work.hasVolume ? [VOLUME] : [],
    placement: {
      constraints: constraints.map(([attribute, operator, value]) => ({ attribute, operator, value })),
    },
    taskKillGracePeriodSeconds: GRACE_SECONDS,
    restart: overruns(work) ? { policy: "NEVER" } : { policy: "ON_FAILURE", maxBackoffSeconds: 5 },
  };
}
