// Sends the recorded requests to the real jobs core.

import type { RunCause } from "../../frameworks/jobs/core/model.ts";
import { PARAMETERS_VARIABLE, parametersIn } from "../../frameworks/jobs/core/parameters.ts";
import type { JobRejection, RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import type { JobsStoreEntry } from "../../frameworks/jobs/core/store-entries.ts";
import { definitionOfRun } from "../../frameworks/jobs/definitions/run-requests.ts";
import { jobName, pathOfJob } from "../../kernel/built-in/task-ids.ts";
import type { Result } from "../../kernel/result.ts";
import { jobsCore } from "../../testkit/quick/cores.ts";
import { causeKey, type JobRequest } from "../recording/job-requests.ts";
import { ReplayedBuiltIn } from "./built-in.ts";
import type { Replay } from "./context.ts";

export class ReplayedJobs {
  readonly process: ReplayedBuiltIn<JobsStoreEntry, RunningJobs>;
  /** Requests wait for this, because they may need the jobs of a file. */
  applying: Promise<void> = Promise.resolve();
  readonly #replay: Replay;
  readonly #isApplied: (path: string) => boolean;
  /** By `causeKey`. */
  readonly #runCounts = new Map<string, number>();
  #nextAt = 0;

  /** @param isApplied selects the jobs whose recorded definitions the question replaces */
  constructor(replay: Replay, isApplied: (path: string) => boolean) {
    const { cluster, recording, observer } = replay;
    this.#replay = replay;
    this.#isApplied = isApplied;
    this.process = new ReplayedBuiltIn(
      replay,
      "jobs",
      jobsCore({ recordedRunId: (id, cause) => this.#runId(id, cause) }),
      {
        entries: recording.builtIns.jobs,
        onPersist: (entries) => observer.readJobs(entries, cluster.now),
      },
    );
  }

  /** Each run gets its own millisecond, so that the runs of one log entry keep their order. */
  request(request: JobRequest): void {
    const { cluster, unknowns } = this.#replay;
    const at = Math.max(cluster.now, this.#nextAt);
    this.#nextAt = at + Number(request.kind === "start");
    cluster.clock.after(at - cluster.now, async () => {
      await this.applying;
      const jobs = this.process.scheduler?.start();
      const result = jobs && (await this.#sendAsOwner(jobs, request));
      if (result?.ok === false && request.kind !== "stop")
        unknowns.add("refused-request", `${request.kind} ${jobName(request.jobId)}: ${result.error.kind}`);
    });
  }

  #sendAsOwner(jobs: RunningJobs, request: JobRequest) {
    const { owner: principal, kind: action } = request;
    const send = () => this.#send(jobs, request);
    return principal === undefined ? send() : jobs.onBehalfOf({ principal, action, about: [] }, send);
  }

  #send(jobs: RunningJobs, request: JobRequest): Promise<Result<unknown, JobRejection>> | undefined {
    const { jobId } = request;
    const isApplied = this.#isApplied(pathOfJob(jobId));
    switch (request.kind) {
      case "define":
        return isApplied ? undefined : jobs.define(request.definition, "upsert");
      case "remove": {
        // Its runs may be later than in the log, so the job only stops creating new ones.
        const definition = isApplied ? undefined : jobs.state().jobs.get(jobId)?.definition;
        return definition && jobs.define({ ...definition, schedules: [], dependencies: [] }, "upsert");
      }
      case "start": {
        const { isSubmission, work, after = [], hold } = request.run;
        if (isSubmission)
          return jobs.submit({ definition: definitionOfRun(jobId, work), after, held: hold !== undefined });
        const parameters = work.env[PARAMETERS_VARIABLE];
        return jobs.start(jobId, typeof parameters === "string" ? parametersIn(parameters) : {});
      }
      case "update":
        return jobs.update(request.run, request.update);
      case "stop":
        return jobs.stopRun(jobId, request.run.id);
      case "retry":
        return jobs.retry(request.run, { work: request.run.work, all: request.all });
      case "mark-succeeded":
        return jobs.markSucceeded(jobId);
    }
  }

  #runId(jobId: string, cause: RunCause): string | undefined {
    const key = causeKey(jobId, cause);
    const count = this.#runCounts.get(key) ?? 0;
    this.#runCounts.set(key, count + 1);
    return this.#replay.recording.runIds.get(key)?.[count];
  }
}
