// The problems of agents, workloads and credentials, most severe first. Those of the masters are in the masters view,
// because the log does not know when there is no leader.

import type { DiagnosisReport } from "../../explain/causes/format.ts";
import { builtInFrameworks } from "../../explain/health/built-in.ts";
import { agentProblems } from "../../explain/problems/agents.ts";
import { backupProblems } from "../../explain/problems/backups.ts";
import {
  failedDrainProblems,
  stuckDrainProblems,
  waitingDrainProblems,
} from "../../explain/problems/drains.ts";
import { frameworkProblems, schedulerProblems } from "../../explain/problems/frameworks.ts";
import {
  DEPLOYMENT_STUCK_MS,
  EXPIRY_CRITICAL_MS,
  FRAMEWORK_DOWN_MS,
  PROBLEMS_PER_KIND_MAX,
} from "../../explain/problems/limits.ts";
import type { Problem } from "../../explain/problems/problem.ts";
import { listProblems, problem } from "../../explain/problems/problem.ts";
import { routeProblems, serviceProblem } from "../../explain/problems/services.ts";
import { volumeProblems } from "../../explain/problems/volumes.ts";
import { jobDiagnosis } from "../../explain/stores/diagnoses.ts";
import { unspreadServices } from "../../explain/stores/spread.ts";
import { type Inflate, instancesBySpec, readRecords } from "../../explain/stores/store-records.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { rolloutWaits } from "../../frameworks/services/rollout-waits.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { diagnoseByName } from "./diagnoses.ts";
import { jobRows } from "./jobs.ts";
import { expiriesAt } from "./masters.ts";
import { findOrphans } from "./orphans.ts";
import { neverFitsProblems } from "./queue/never-fits.ts";
import { countHealthy } from "./services.ts";

/**
 * @param wallMs the time for deadlines, which may be long after the latest entry of an idle cluster
 * @param graceMs how long a built-in framework may be disconnected
 */
export function problemsView(
  state: ClusterState,
  wallMs: number,
  inflate: Inflate,
  graceMs = FRAMEWORK_DOWN_MS,
) {
  const builtIn = builtInFrameworks(state);
  const absent = builtIn.filter(({ downSince }) => downSince !== null);
  // After a backward clock step, the time since the disconnection is negative.
  const down = absent.filter(({ downSince }) => Math.abs(wallMs - (downSince ?? 0)) >= graceMs);
  const all = [
    ...schedulerProblems(
      down,
      builtIn.some(({ framework }) => framework.connection.kind === "connected"),
    ),
    ...frameworkProblems(state, wallMs),
    ...agentProblems(state, wallMs),
    ...volumeProblems(state),
    ...backupProblems(state, wallMs),
    ...failedDrainProblems(state, wallMs),
    ...waitingDrainProblems(state, wallMs),
    ...serviceProblems(state, wallMs, inflate),
    ...neverFitsProblems(state, inflate),
    ...[...unspreadServices(state, inflate)].map(([id, text]) => problem("not-spread", text, { id })),
    ...routeProblems(state),
    ...jobProblems(state, inflate),
    ...orphanProblems(state, inflate),
    ...expiryProblems(state, wallMs),
  ];
  return {
    problems: listProblems(all),
    /** The built-in frameworks that disconnected too recently to count as down. */
    reconnecting: absent.filter((each) => !down.includes(each)).map(({ framework }) => framework.spec.name),
  };
}

function serviceProblems(state: ClusterState, wallMs: number, inflate: Inflate): readonly Problem[] {
  const deployments = Array.from(readRecords(state, "marathon", "deployment/", inflate), ([, each]) => each);
  const stuckSince = new Map<string, number>();
  for (const [id, { startedAt, waitedMs }] of rolloutWaits(deployments, wallMs))
    if (waitedMs >= DEPLOYMENT_STUCK_MS) stuckSince.set(id, startedAt);
  const diagnoses = diagnoseByName(state, "", inflate);
  const isDown = ({ name, causes }: DiagnosisReport): boolean => {
    const all = instancesBySpec(state, inflate).get(name) ?? [];
    // In a crash loop, the restarted instances look healthy for a moment.
    const loop = causes.find((cause) => cause.kind === "crash-loop");
    const looping = all.find(({ id }) => loop?.kind === "crash-loop" && instanceIdOf(loop.task.id) === id);
    const steady = all.filter(
      ({ specVersion, incarnation = 0, place }) =>
        (specVersion !== looping?.specVersion || incarnation <= 1) &&
        state.agents.get(asId(place?.agentId ?? ""))?.connection.kind !== "unreachable",
    );
    return countHealthy(state, steady, inflate) === 0;
  };
  // Whatever the cause, a service without a healthy instance ranks above one that serves.
  const own = diagnoses.flatMap((diagnosis): Problem | [] => {
    const found = serviceProblem(diagnosis, stuckSince.get(diagnosis.name));
    return found === undefined ? [] : { ...found, severity: isDown(diagnosis) ? "critical" : "warning" };
  });
  return [...own, ...stuckDrainProblems(state, wallMs, diagnoses)];
}

function jobProblems(state: ClusterState, inflate: Inflate): readonly Problem[] {
  const failed = [...jobRows(state, inflate)].filter((job) => job.state === "failed" && !job.isOneOff);
  return failed.map(({ id, lastRunAt }, position) => {
    // A diagnosis reads all runs, and the later jobs are only counted.
    const [cause] = position < PROBLEMS_PER_KIND_MAX ? (jobDiagnosis(state, id, inflate)?.causes ?? []) : [];
    const text = `The last run of job ${jobName(id)} failed${cause?.kind === "run-failed" ? `: ${cause.message}` : ""}`;
    return problem("job-failed", text, { id, ...(lastRunAt !== null && { since: lastRunAt }) });
  });
}

/** One problem for each owner. */
function orphanProblems(state: ClusterState, inflate: Inflate): readonly Problem[] {
  const texts = findOrphans(state, inflate).map(({ state: is, kind, owner }) =>
    is === "orphan"
      ? `The restored backup lacks tasks or volumes of ${kind} ${owner}, which were kept; see tepui orphans.`
      : `The tasks of ${kind} ${owner} run a newer definition than the restored backup has; see tepui orphans.`,
  );
  return [...new Set(texts)].map((text) => problem("orphan", text));
}

function expiryProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  return expiriesAt(state, wallMs).map(({ what, name, at }) => {
    const days = Math.round((at - wallMs) / DAY_MS);
    const when = days < 2 ? "within two days" : `in ${days} days`;
    const severity = at - wallMs < EXPIRY_CRITICAL_MS ? "critical" : "warning";
    return problem("expiry", `The ${what} of ${name} ${at <= wallMs ? "has expired" : `expires ${when}`}`, {
      severity,
    });
  });
}

const DAY_MS = 24 * 60 * 60 * 1_000;
