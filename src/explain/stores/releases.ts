// Says what the latest release of its application means for a service or a job, unless it has simply finished.
import type { Release } from "../../frameworks/services/core/applications/model.ts";
import { crashedTaskOf, type RecordedFailure } from "../../frameworks/services/core/instances/failures.ts";
import type { ClusterState } from "../../state/model.ts";
import { perRevision } from "../../state/per-revision.ts";
import type { Diagnosis } from "../causes/model.ts";
import { type Inflate, readRecords } from "./store-records.ts";

const ENDINGS = {
  failed: "failed, and all its parts have returned",
  "rolled-back": "was rolled back with all its parts",
  canceled: "was canceled, and has not changed its jobs",
};

/** By service or job. The id of a job has no slash. */
const latestReleases = perRevision(() => new Map<string, Release>());

/** @param failure the service's latest */
export function releaseField(
  state: ClusterState,
  id: string,
  inflate: Inflate,
  failure?: RecordedFailure,
): Pick<Diagnosis, "release"> {
  const latest = latestReleases(state);
  if (latest.size === 0) {
    const all = [...readRecords(state, "marathon", "release/", inflate)].map(([, release]) => release);
    for (const release of all.sort((a, b) => (a.version < b.version ? -1 : 1))) {
      const { services, before, jobs, removedJobs } = release;
      const ids = [...Object.keys({ ...services, ...before }), ...jobs.map((job) => job.id), ...removedJobs];
      for (const each of ids) latest.set(each, release);
    }
  }
  const release = latest.get(id);
  const text = release && describe(release);
  if (text === undefined) return {};
  const taskId =
    release?.outcome === "rolled-back" ? crashedTaskOf(failure, release.services[id]) : undefined;
  return { release: taskId === undefined ? text : `${text}; tepui logs ${taskId} prints its output` };
}

function describe(release: Release): string | undefined {
  const { application, number, kind, outcome, reason, isServed, jobs, removedJobs } = release;
  if (outcome === "finished" || outcome === "superseded") return undefined;
  // Without jobs, the deployment says all that there is to know.
  if (outcome === undefined && !isServed && jobs.length + removedJobs.length === 0) return undefined;
  const name = `${kind === "removal" ? "the removal" : `release ${number}`} of ${application}`;
  const progress = isServed
    ? "has finished its services, and waits"
    : "is running; its jobs change after its services";
  return `${name} ${outcome === undefined ? progress : ENDINGS[outcome]}${reason === undefined ? "" : `: ${reason}`}`;
}
