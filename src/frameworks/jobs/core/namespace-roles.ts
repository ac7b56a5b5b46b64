// Moves jobs and their active runs into the role of a namespace that was created after them, and other jobs out of it.
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import { confinedRunSpec } from "../definitions/namespaces.ts";
import { refreshWaiting } from "./runs.ts";
import { type Step, saveRun } from "./step.ts";

export function confineRoles(step: Step, namespaces: Namespaces): void {
  const { jobs, runs, waiting } = step.state;
  for (const [id, job] of jobs) {
    const run = confinedRunSpec(id, job.definition.run, namespaces);
    if (run === job.definition.run) continue;
    const definition = { ...job.definition, run };
    jobs.set(id, { ...job, definition });
    step.writes.push({ kind: "job", id, value: definition });
  }
  for (const runState of runs.values()) {
    const { run } = runState;
    const work = confinedRunSpec(run.jobId, run.work, namespaces);
    if (run.end !== undefined || work === run.work) continue;
    saveRun(step, runState, { ...run, work });
    // A run subscribes to its role when it begins to wait.
    waiting.delete(run.id);
    refreshWaiting(step, runState);
  }
}
