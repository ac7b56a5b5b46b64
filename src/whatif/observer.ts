// Measures a run from its events and from the records of the jobs and the services. The same code measures the log and the
// simulations. A job's task waits from the creation of its run or the end of its last attempt.
// The waits of other frameworks are reported to `stats` directly.

import type { Run } from "../frameworks/jobs/core/model.ts";
import { parseTaskId, roleOf } from "../frameworks/jobs/core/step.ts";
import type { JobsStoreEntry } from "../frameworks/jobs/core/store-entries.ts";
import type { Workloads } from "../kernel/built-in/frameworks.ts";
import { pathOfJob } from "../kernel/built-in/task-ids.ts";
import { asId, type FrameworkId } from "../kernel/ids.ts";
import { workloadInId } from "../migrations/kernel/undeclared-tasks.ts";
import type { Event, TaskLaunched, TaskStatusUpdated } from "../state/events.ts";
import { findTask, frameworkOf } from "../state/lookups.ts";
import type { ClusterState } from "../state/model.ts";
import { wholeRequest } from "../state/scheduling/demand/unchanged.ts";
import { launchesOf } from "../state/task-groups.ts";
import { PoolMeter } from "./pool-meter.ts";
import type { BuiltIns } from "./recording/built-ins.ts";
import type { PoolUsage } from "./report/report.ts";
import { type Owner, type RunResult, StatsCollector } from "./report/stats.ts";
import { ServiceWaits } from "./service-waits.ts";

export interface RunTimes {
  readonly createdAt: number;
  /** The first launch. */
  startedAt?: number;
}

export interface Observation extends RunResult {
  /** The job runs that waited for their first launch, by id. */
  readonly runs: ReadonlyMap<string, RunTimes>;
  readonly pools: readonly PoolUsage[];
}

export class Observer {
  readonly stats: StatsCollector;
  readonly services: ServiceWaits;
  readonly pools: PoolMeter;
  readonly #builtIns: BuiltIns;
  readonly #jobsId: FrameworkId;
  /** `waits` has the start of each task's wait, by index. */
  readonly #runs = new Map<string, { run: Run; readonly waits: Map<number, number> }>();
  readonly #times = new Map<string, RunTimes>();

  constructor(builtIns: BuiltIns, state: ClusterState, until: number) {
    const from = state.time;
    this.stats = new StatsCollector(from, until);
    this.pools = new PoolMeter(state, until);
    this.#builtIns = builtIns;
    const idOf = (kind: Workloads) =>
      [...builtIns.kinds].find(([, each]) => each === kind)?.[0] ?? asId<FrameworkId>(kind);
    this.#jobsId = idOf("jobs");
    this.services = new ServiceWaits(this.stats, idOf("services"));
    this.services.readRecords(builtIns.services, from);
    this.services.readDemand(state.preemption.statements.get(idOf("services"))?.demands ?? [], from);
    this.readJobs(builtIns.jobs, from);
    for (const entry of builtIns.jobs) {
      if (entry.kind !== "task") continue;
      this.#times.delete(entry.runId);
      if (entry.value?.phase !== "waiting") this.#runs.get(entry.runId)?.waits.delete(entry.index);
    }
  }

  /** @param state the state before the event */
  readEvent(state: ClusterState, event: Event, at: number): void {
    this.stats.advance(state, at);
    this.pools.read(state, event, at);
    if (event.kind === "OffersMade")
      for (const offer of event.offers)
        this.stats.offered(offer, state.agents.get(offer.agentId)?.spec.hostname ?? offer.agentId);
    else if (event.kind === "DemandStated" && this.#builtIns.kinds.get(event.frameworkId) === "services")
      this.services.readDemand(
        wholeRequest(state.preemption.statements.get(event.frameworkId), event).demands,
        at,
      );
    else if (event.kind === "TaskStatusUpdated") this.#readStatus(state, event, at);
    else if (event.kind === "TaskLaunched" || event.kind === "TaskGroupLaunched") {
      const [first] = launchesOf(event);
      if (first !== undefined && this.#builtIns.kinds.has(event.frameworkId))
        this.#readLaunch(state, first, at);
    }
  }

  readJobs(entries: readonly JobsStoreEntry[], at: number): void {
    for (const entry of entries) {
      if (entry.kind === "run") this.#readRun(entry.id, entry.value, at);
      if (entry.kind !== "task" || entry.value?.phase !== "waiting") continue;
      const waits = this.#runs.get(entry.runId)?.waits;
      if (waits?.has(entry.index) === false) waits.set(entry.index, at);
    }
  }

  finish(state: ClusterState): Observation {
    for (const { run, waits } of this.#runs.values())
      for (const since of run.end === undefined ? waits.values() : [])
        this.stats.stillWaiting(this.#jobOwner(run), since);
    this.services.finish();
    return { ...this.stats.finish(state), runs: this.#times, pools: this.pools.finish(state) };
  }

  #readRun(id: string, run: Run | undefined, at: number): void {
    const known = this.#runs.get(id);
    if (known !== undefined && known.run.end === undefined && (run === undefined || run.end !== undefined)) {
      for (const since of known.waits.values()) this.stats.withdrawn(this.#jobOwner(known.run), since, at);
      known.waits.clear();
    }
    if (run === undefined) this.#runs.delete(id);
    else if (known !== undefined) known.run = run;
    else {
      const length = run.end === undefined ? run.work.instances : 0;
      this.#runs.set(id, { run, waits: new Map(Array.from({ length }, (_, index) => [index, at])) });
      this.#times.set(id, { createdAt: at });
    }
  }

  #readLaunch(state: ClusterState, { frameworkId, taskId, role }: TaskLaunched, at: number): void {
    const workload = workloadInId(frameworkOf(state, frameworkId).spec, taskId);
    const since =
      workload?.kind === "service" ? this.services.take(workload.path, at) : this.#takeJobWait(taskId, at);
    this.stats.started({ frameworkId, role, workload }, since ?? at, at);
  }

  #takeJobWait(taskId: string, at: number): number | undefined {
    const { runId = "", index = 0 } = parseTaskId(taskId) ?? {};
    const [waits, times] = [this.#runs.get(runId)?.waits, this.#times.get(runId)];
    const since = waits?.get(index);
    waits?.delete(index);
    if (times !== undefined) times.startedAt ??= at;
    return since;
  }

  #readStatus(
    state: ClusterState,
    { frameworkId, taskId, latestState }: TaskStatusUpdated,
    at: number,
  ): void {
    const task = latestState === "TASK_KILLED" ? findTask(state, frameworkId, taskId) : undefined;
    if (task?.preempted === undefined || !task.holdsResources) return;
    const workload = workloadInId(frameworkOf(state, frameworkId).spec, taskId);
    const ranMs = Math.max(0, at + state.wall - state.time - task.launchedAt);
    this.stats.preempted({ frameworkId, role: task.role, workload }, task.resources, ranMs);
  }

  #jobOwner({ jobId, work }: Run): Owner {
    return {
      frameworkId: this.#jobsId,
      role: asId(roleOf(work)),
      workload: { kind: "job", path: pathOfJob(jobId) },
    };
  }
}
