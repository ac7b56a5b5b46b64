// A simulated cluster and store in virtual time, with a jobs core that can crash at any point. It records the persisted
// runs and the tasks that actually ran.

import type { VolumeListing } from "../../../../src/contract/named-volumes.ts";
import type { Offer, TaskStatus } from "../../../../src/contract/types.ts";
import type { Run } from "../../../../src/frameworks/jobs/core/model.ts";
import type { PlaceTask, RunningJobs, TaskToPlace } from "../../../../src/frameworks/jobs/core/ports.ts";
import { startJobs } from "../../../../src/frameworks/jobs/core/start.ts";
import {
  type JobsStoreEntry,
  parseStoreEntry,
  storeKeyOf,
} from "../../../../src/frameworks/jobs/core/store-entries.ts";
import type { JobDefinition, RunSpec, Schedule } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { constraintsOfJob } from "../../../../src/frameworks/jobs/place-task.ts";
import { createCalendar } from "../../../../src/frameworks/jobs/schedule/calendar.ts";
import type { SchedulerAction } from "../../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../../src/frameworks/runtime/steady-time.ts";
import type { Restore } from "../../../../src/frameworks/runtime/survivors.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { below, chance, seededRandom } from "../../../../src/kernel/random.ts";
import { isTerminal } from "../../../../src/kernel/task-states.ts";
import { EventLoop, type Incarnation } from "../../../../src/testkit/virtual/event-loop.ts";

export const START_MS = Date.parse("2026-03-01T00:00:00Z");
const SECOND_MS = 1_000;

interface ClusterTask {
  readonly request: TaskToPlace;
  readonly agent: string;
  /** The role of the task's offer. */
  readonly role: string | undefined;
  state: TaskStatus["state"];
  message?: string;
  isAcknowledged: boolean;
}

/** Determines how long a task runs and whether it fails. */
export type TaskBehavior = (request: TaskToPlace) => { readonly seconds: number; readonly fails?: boolean };

export interface WorldOptions {
  readonly seed?: number;
  readonly behave?: TaskBehavior;
  /** The number of agents. Each fits four tasks. */
  readonly agents?: number;
  /** The probability that a scheduler call is lost. */
  readonly lossRate?: number;
}

export class JobsWorld {
  readonly runs = new Map<string, Run>();
  /** The number of attempts that ran, by run and index. */
  readonly started = new Map<string, number>();
  /** The tasks of which two attempts ran concurrently. */
  readonly duplicates: string[] = [];
  readonly tasks = new Map<string, ClusterTask>();
  readonly launches: string[] = [];
  /** The framework's roles. Offers rotate through them. */
  roles: readonly string[] = ["*"];
  volumes: VolumeListing | undefined;
  wallOffsetMs = 0;
  jobs: RunningJobs | undefined;
  readonly store = new Map<string, string>();

  private readonly loop = new EventLoop();
  private readonly cluster: Incarnation = { name: "cluster", alive: true };
  private process: Incarnation = { name: "process", alive: false };
  private readonly random;
  private readonly options: Required<WorldOptions>;
  private readonly unreachableAgents = new Set<string>();
  private readonly openOffers = new Map<string, string>();
  private readonly offerRoles = new Map<string, string>();
  private wantsOffers = false;
  private offerCount = 0;

  constructor({ seed = 1, behave = () => ({ seconds: 1 }), agents = 3, lossRate = 0 }: WorldOptions = {}) {
    this.options = { seed, behave, agents, lossRate };
    this.random = seededRandom(seed);
    this.start();
  }

  /** Advances virtual time. */
  async advance(seconds: number): Promise<void> {
    const failures: unknown[] = [];
    const watcher = { before: noop, after: noop, failed: (error: unknown) => failures.push(error) };
    await this.loop.run(this.loop.now + seconds * 1_000_000, watcher);
    if (failures.length > 0) throw failures[0];
  }

  nowMs(): number {
    return START_MS + this.loop.now / 1_000 + this.wallOffsetMs;
  }

  /** Crashes the process. Calls that it has already sent stay in flight. */
  crash(): void {
    this.process.alive = false;
    this.jobs = undefined;
  }

  start(restore?: Restore): void {
    const incarnation: Incarnation = { name: "process", alive: true };
    this.process = incarnation;
    const clock = {
      wallMs: () => asMillis(Math.floor(this.nowMs())),
      monotonicMs: () => asMillis(this.loop.now / 1_000),
      after: (delayMs: number, action: () => void) => {
        const event = this.loop.schedule(delayMs * 1_000, incarnation, action);
        return { cancel: () => this.loop.cancel(event) };
      },
    };
    const entries = [...this.store].flatMap(([key, text]) => parseStoreEntry(key, JSON.parse(text)) ?? []);
    const ports = {
      clock: steadyClock(clock, START_MS + clock.monotonicMs()),
      random: this.random,
      calendar: createCalendar(),
      place,
      ...(restore && { restore }),
      constraintsOf: constraintsOfJob,
      persist: (batches: readonly (readonly JobsStoreEntry[])[]) => this.persist(batches, incarnation),
      send: (action: SchedulerAction) => this.receive(action, incarnation),
    };
    const jobs = startJobs(ports, entries);
    this.jobs = jobs;
    this.wantsOffers = false;
    this.openOffers.clear();
    this.later(50, incarnation, () => void jobs.handle({ kind: "subscribed", frameworkId: "F" }).catch(noop));
    this.later(200, incarnation, () => this.tick(incarnation, jobs));
  }

  /** Makes the agent unreachable for a while. Its tasks keep running, but their updates are not delivered. */
  partitionAgent(agent: string, seconds: number): void {
    this.unreachableAgents.add(agent);
    for (const [id, task] of this.tasks)
      if (task.agent === agent && !isTerminal(task.state)) this.sendStatus(id, task, "TASK_UNREACHABLE");
    this.later(seconds * SECOND_MS, this.cluster, () => {
      this.unreachableAgents.delete(agent);
      for (const [id, task] of this.tasks)
        if (task.agent === agent && !task.isAcknowledged) this.sendStatus(id, task);
    });
  }

  /** Removes the agent permanently and reports its tasks as TASK_GONE. */
  destroyAgent(agent: string): void {
    for (const [id, task] of this.tasks) {
      if (task.agent === agent && !isTerminal(task.state)) this.setTaskState(id, task, "TASK_GONE");
    }
  }

  private later(ms: number, incarnation: Incarnation, action: () => void): void {
    this.loop.schedule(ms * 1_000, incarnation, action);
  }

  /** A process that crashes during a write does not learn whether the write succeeded. */
  private persist(batches: readonly (readonly JobsStoreEntry[])[], incarnation: Incarnation): Promise<void> {
    return new Promise((resolve) => {
      this.later(below(this.random, 20), this.cluster, () => {
        if (incarnation !== this.process) return;
        for (const entry of batches.flat()) this.write(entry);
        this.later(below(this.random, 20), incarnation, resolve);
      });
    });
  }

  private write(entry: JobsStoreEntry): void {
    if (entry.value === undefined) this.store.delete(storeKeyOf(entry));
    else this.store.set(storeKeyOf(entry), JSON.stringify(entry.value));
    if (entry.kind === "run" && entry.value !== undefined) this.runs.set(entry.id, entry.value);
  }

  private receive(action: SchedulerAction, incarnation: Incarnation): void {
    if (chance(this.random, this.options.lossRate)) return;
    this.later(below(this.random, 20), this.cluster, () => {
      // The master ignores calls from an earlier subscription.
      if (incarnation === this.process) this.handleCall(action);
    });
  }

  private handleCall(action: SchedulerAction): void {
    if (action.kind === "roles") this.roles = action.roles;
    if (action.kind === "revive") this.wantsOffers = true;
    else if (action.kind === "suppress") this.wantsOffers = false;
    else if (action.kind === "decline") for (const id of action.offerIds) this.openOffers.delete(id);
    else if (action.kind === "accept") this.accept(action);
    else if (action.kind === "kill") {
      const task = this.tasks.get(action.taskId);
      if (task !== undefined && !isTerminal(task.state))
        this.setTaskState(action.taskId, task, "TASK_KILLED");
    } else if (action.kind === "reconcile") this.reconcile(action.tasks.map(({ taskId }) => taskId));
  }

  private accept({ offerIds, operations }: Extract<SchedulerAction, { kind: "accept" }>): void {
    const agent = this.openOffers.get(offerIds[0] ?? "");
    this.openOffers.delete(offerIds[0] ?? "");
    for (const { launch } of operations) {
      for (const info of launch?.task_infos ?? []) {
        const request = JSON.parse(info.name) as TaskToPlace;
        const task: ClusterTask = {
          request,
          agent: agent ?? "none",
          role: this.offerRoles.get(offerIds[0] ?? ""),
          state: "TASK_STAGING",
          isAcknowledged: true,
        };
        this.tasks.set(request.taskId, task);
        if (agent === undefined)
          this.setTaskState(request.taskId, task, "TASK_LOST", "REASON_INVALID_OFFERS");
        else this.later(100, this.cluster, () => this.run(request.taskId, task));
      }
    }
  }

  private run(id: string, task: ClusterTask): void {
    if (isTerminal(task.state)) return;
    const { runId, index } = task.request;
    const name = `${runId}/${index}`;
    const isDuplicate = ([other, { request, state }]: [string, ClusterTask]): boolean =>
      other !== id && request.runId === runId && request.index === index && state === "TASK_RUNNING";
    if ([...this.tasks].some(isDuplicate)) this.duplicates.push(name);
    this.started.set(name, (this.started.get(name) ?? 0) + 1);
    this.launches.push(task.request.jobId);
    this.setTaskState(id, task, "TASK_RUNNING");
    const { seconds, fails = false } = this.options.behave(task.request);
    this.later(seconds * SECOND_MS, this.cluster, () => {
      if (!isTerminal(task.state)) this.setTaskState(id, task, fails ? "TASK_FAILED" : "TASK_FINISHED");
    });
  }

  private setTaskState(id: string, task: ClusterTask, state: TaskStatus["state"], reason?: string): void {
    task.state = state;
    task.isAcknowledged = false;
    this.sendStatus(id, task, state, reason);
  }

  private sendStatus(id: string, task: ClusterTask, state = task.state, reason?: string): void {
    if (this.unreachableAgents.has(task.agent) && state !== "TASK_UNREACHABLE") return;
    const status = {
      task_id: { value: id },
      state,
      ...(reason === undefined ? {} : { reason }),
    } as TaskStatus;
    const { jobs } = this;
    const handled = jobs?.handle({ kind: "status", status });
    handled?.then(
      () => {
        if (task.state === state) task.isAcknowledged = true;
      },
      () => undefined,
    );
  }

  private reconcile(ids: readonly string[]): void {
    const all =
      ids.length > 0 ? ids : [...this.tasks].flatMap(([id, { state }]) => (isTerminal(state) ? [] : id));
    for (const id of all) {
      const task = this.tasks.get(id);
      if (task === undefined) {
        const status = { task_id: { value: id }, state: "TASK_UNKNOWN" } as const;
        void this.jobs?.handle({ kind: "status", status }).catch(noop);
      } else if (this.unreachableAgents.has(task.agent)) this.sendStatus(id, task, "TASK_UNREACHABLE");
      else this.sendStatus(id, task);
    }
  }

  /** Sends offers and resends unacknowledged status updates. */
  private tick(incarnation: Incarnation, jobs: RunningJobs): void {
    for (const [id, task] of this.tasks) if (!task.isAcknowledged) this.sendStatus(id, task);
    if (this.wantsOffers)
      void jobs.handle({ kind: "offers", offers: this.offers(), volumes: this.volumes }).catch(noop);
    this.later(SECOND_MS, incarnation, () => this.tick(incarnation, jobs));
  }

  private offers(): readonly Offer[] {
    const busy = [...this.tasks.values()].filter(({ state }) => !isTerminal(state));
    const offered = new Set(this.openOffers.values());
    return Array.from({ length: this.options.agents }, (_, at) => `a${at}`).flatMap((agent) => {
      const free = 4 - busy.filter((task) => task.agent === agent).length;
      if (free <= 0 || this.unreachableAgents.has(agent) || offered.has(agent)) return [];
      const role = this.roles[this.offerCount % this.roles.length] ?? "*";
      const id = `O${this.offerCount++}`;
      this.offerRoles.set(id, role);
      this.openOffers.set(id, agent);
      const resources = [{ name: "cpus", type: "SCALAR", scalar: { value: free } }] as const;
      return {
        id: { value: id },
        framework_id: { value: "F" },
        agent_id: { value: agent },
        hostname: agent,
        allocation_info: { role },
        resources,
      };
    });
  }
}

/** Places tasks by CPU only, and encodes the request in the task name for the simulated cluster. */
const place: PlaceTask = ({ offer, resources = [] }, request) => {
  const free = resources[0]?.scalar?.value ?? 0;
  if (free < request.work.cpus) return { kind: "rejected" };
  const info = {
    name: JSON.stringify(request),
    task_id: { value: request.taskId },
    agent_id: offer.agent_id,
  };
  const rest = [{ name: "cpus", type: "SCALAR", scalar: { value: free - request.work.cpus } }] as const;
  return {
    kind: "placed",
    operations: [{ type: "LAUNCH", launch: { task_infos: [info] } }],
    remaining: { offer, resources: rest },
  };
};

function noop(): void {
  // Intentionally empty.
}

export function job(
  id: string,
  { run = {}, ...fields }: { run?: Partial<RunSpec> } & Partial<Omit<JobDefinition, "run">> = {},
): JobDefinition {
  return { id, labels: {}, dependencies: [], schedules: [], run: runSpec(run), ...fields };
}

function runSpec(fields: Partial<RunSpec>): RunSpec {
  return {
    cmd: "true",
    cpus: 1,
    mem: 32,
    disk: 0,
    gpus: 0,
    env: {},
    secrets: {},
    artifacts: [],
    networks: [],
    volumes: [],
    placement: { constraints: [] },
    maxLaunchDelay: 3_600,
    instances: 1,
    priority: 0,
    restart: NO_RESTART,
    ...fields,
  };
}

export const NO_RESTART: RunSpec["restart"] = {
  policy: "NEVER",
  backoffSeconds: 1,
  backoffFactor: 2,
  maxBackoffSeconds: 300,
};
export const RESTART_ON_FAILURE: RunSpec["restart"] = { ...NO_RESTART, policy: "ON_FAILURE" };

export function schedule(cron: string, fields: Partial<Schedule> = {}): Schedule {
  return {
    id: "default",
    cron,
    timezone: "UTC",
    startingDeadlineSeconds: 900,
    concurrencyPolicy: "ALLOW",
    enabled: true,
    missedRuns: "LATEST",
    ...fields,
  };
}
