// Diagnoses services, jobs and Docker containers from their stores and the cluster's state, which works at any point in the log.

import type { Run } from "../../frameworks/jobs/core/model.ts";
import { exitOfRun } from "../../frameworks/jobs/core/summary.ts";
import { hasDisabledDependency } from "../../frameworks/jobs/definitions/dependencies.ts";
import { volumeRequestsOfJob } from "../../frameworks/jobs/definitions/volumes.ts";
import { allVolumesOf } from "../../frameworks/services/core/members/member-spec.ts";
import { releaseIdOf } from "../../frameworks/services/core/releases/release-spec.ts";
import type { StoredDeployment } from "../../frameworks/services/store/records.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import { claimConflicts } from "../../state/claims/conflicts.ts";
import type { ClusterState } from "../../state/model.ts";
import { type DiagnosisReport, describeDiagnosis } from "../causes/format.ts";
import type { Cause, Diagnosis } from "../causes/model.ts";
import { autoscalingLines } from "../workloads/autoscaling.ts";
import { type ContainerState, diagnoseContainer } from "../workloads/container.ts";
import type { Environment } from "../workloads/environment.ts";
import { diagnoseJob, runEndText, unmetDependencies } from "../workloads/job.ts";
import { diagnoseService } from "../workloads/service.ts";
import { mountedVolumes } from "./container-records.ts";
import { createDiagnosisEnvironment } from "./environment.ts";
import { withLostDisks } from "./lost-disks.ts";
import { olderSecrets } from "./older-secrets.ts";
import { releaseField } from "./releases.ts";
import { routeCauses } from "./route-causes.ts";
import { findRun, withTasks } from "./runs.ts";
import { withSkips } from "./skips.ts";
import { type Inflate, instancesBySpec, readRecord, readRecords } from "./store-records.ts";
import { taskDiagnoser } from "./task-causes.ts";
import { unreadableDiagnoser } from "./unreadable-records.ts";
import { withVolumeCauses } from "./volume-causes.ts";

/** One step of a deployment can have thousands of services. */
const AWAITED_LISTED_MAX = 10;
const CONTAINERS_LISTED_MAX = 100;

/**
 * @returns a function that diagnoses a service by ID, or returns undefined for an unknown service
 */
export function serviceDiagnoser(state: ClusterState, inflate: Inflate, wallMs?: number) {
  const read = <Key extends string>(key: Key) => readRecord(state, "marathon", key, inflate);
  const instances = instancesBySpec(state, inflate);
  const deployments = new Map<string, StoredDeployment>();
  for (const [, deployment] of readRecords(state, "marathon", "deployment/", inflate))
    for (const { specId } of deployment.steps.flat()) deployments.set(specId, deployment);
  const cluster = createDiagnosisEnvironment(state, "marathon");
  const withTaskCauses = taskDiagnoser(state, "services");
  const withConflicts = conflictDiagnoser(state);
  const diagnose = (id: string, environment: Environment): DiagnosisReport | undefined => {
    const specAt = (version: string | undefined) => read(`spec/${id}@${version}`);
    const spec = specAt(read(`wanted/${id}`));
    if (spec === undefined) return undefined;
    const records = {
      deployment: deployments.get(id),
      failure: read(`failure/${id}`),
      delay: read(`delay/${id}`),
    };
    const diagnosis = diagnoseService(
      {
        spec,
        specAt,
        instances: instances.get(id) ?? [],
        release: instances.get(releaseIdOf(id))?.[0],
        ...records,
      },
      environment,
    );
    const autoscaler = read(`autoscaler/${id}`);
    const autoscaling = autoscaler && { autoscaling: autoscalingLines(autoscaler) };
    const volumes = allVolumesOf(spec);
    const own = withSkips(state, withTaskCauses(diagnosis, id), read(`skips/${id}`)?.skips, volumes);
    const withVolumes = withLostDisks(state, withVolumeCauses(state, own, volumes, wallMs), {
      spec,
      instances: instances.get(id) ?? [],
      failure: records.failure,
    });
    return describeDiagnosis({
      ...withConflicts(withVolumes, id),
      ...autoscaling,
      ...releaseField(state, id, inflate, records.failure),
      ...olderSecrets(state, inflate, spec.secretVersions),
    });
  };
  const awaitedBy = new Map<object, readonly string[]>();
  // The store does not record which services have completed the current step, so their diagnoses decide.
  const awaited: Environment["awaited"] = (deployment) => {
    const cached = awaitedBy.get(deployment);
    if (cached !== undefined) return cached;
    const step = (deployment.steps[deployment.step] ?? []).flatMap(
      ({ specId }) => diagnose(specId, cluster) ?? [],
    );
    const unfinished = step.filter(({ causes }) => causes.some(({ kind }) => kind !== "oom-kill"));
    const names = (unfinished.length > 0 ? unfinished : step)
      .slice(0, AWAITED_LISTED_MAX)
      .map(({ name }) => name);
    awaitedBy.set(deployment, names);
    return names;
  };
  const orUnreadable = unreadableDiagnoser(state, "marathon");
  const entries = findBuiltInStore(state, "marathon")?.entries;
  return (name: string) =>
    entries?.has(`wanted/${name}`)
      ? orUnreadable(name, { kind: "service", name }, diagnose(name, { ...cluster, awaited }))
      : undefined;
}

/** Returns the instances of each service, and a reader of their versions. */
export function instancesByService(
  state: ClusterState,
  inflate: Inflate,
  isSelected = (_id: string) => true,
) {
  const bySpec = instancesBySpec(state, inflate);
  return [...bySpec.keys()].filter(isSelected).map((id) => ({
    id,
    instances: bySpec.get(id) ?? [],
    specAt: (version = "") => readRecord(state, "marathon", `spec/${id}@${version}`, inflate),
  }));
}

/** @returns a function that adds the conflicts of the claims at a path, and the problems of its routes */
function conflictDiagnoser(state: ClusterState) {
  const byPath = Map.groupBy(claimConflicts(state), ({ path }) => path);
  return (diagnosis: Diagnosis, path: string): Diagnosis => {
    const conflicts = [
      ...(byPath.get(path) ?? []).map(({ message }) => ({ kind: "claim-conflict", message }) as const),
      ...routeCauses(state, path),
    ];
    return conflicts.length === 0 ? diagnosis : { ...diagnosis, causes: [...diagnosis.causes, ...conflicts] };
  };
}

/** @param name a job's id, the name of submissions, or a run's id */
export function jobDiagnosis(
  state: ClusterState,
  name: string,
  inflate: Inflate,
  wallMs?: number,
  environment?: Environment,
): DiagnosisReport | undefined {
  const only = findRun(state, name, inflate);
  const id = only?.jobId ?? name;
  const named = [...readRecords(state, "jobs", "run/", inflate)].flatMap(([, run]) =>
    run.jobId === id ? run : [],
  );
  const isJob = only === undefined && findBuiltInStore(state, "jobs")?.entries.has(`job/${id}`) === true;
  // A finished submission is no result of a job with its name.
  const selected = only
    ? [only]
    : named.filter((run) => (isJob ? !(run.isSubmission && run.end) : run.isSubmission));
  if (!isJob && selected.length === 0) return undefined;
  const last = selected.toSorted((a, b) => (a.end?.at ?? 0) - (b.end?.at ?? 0)).at(-1);
  const isActive = ({ end }: Run) => end === undefined;
  const runs = withTasks(state, inflate, selected.filter(isActive));
  const job = readRecord(state, "jobs", `job/${id}`, inflate);
  const found = diagnoseJob(
    id,
    runs,
    last,
    environment ?? createDiagnosisEnvironment(state, "jobs"),
    named.filter(isActive),
    job?.labels,
  );
  const [ended] = last === undefined || runs.length > 0 ? [] : withTasks(state, inflate, [last]);
  const stopMessage = only?.end?.outcome === "stopped" ? runEndText(only) : undefined;
  const diagnosis = {
    ...found,
    ...(isJob && olderSecrets(state, inflate, job?.run.secretVersions)),
    ...(ended && { exit: exitOfRun(ended.run, ended.tasks) }),
    ...(only && { run: { id: only.id, outcome: only.end?.outcome ?? null } }),
    ...(stopMessage !== undefined && { stopMessage }),
    ...(isJob && releaseField(state, id, inflate)),
    ...(isJob && runs.length === 0 && { causes: [...found.causes, ...dependencyCauses(state, id, inflate)] }),
  };
  const { work } = runs[0]?.run ?? last ?? {};
  const volumes = work === undefined ? [] : volumeRequestsOfJob(id, work);
  const skips = isJob ? readRecord(state, "jobs", `progress/${id}`, inflate)?.skips : undefined;
  const own = withSkips(state, taskDiagnoser(state, "jobs")(diagnosis, pathOfJob(id)), skips, volumes);
  const report = describeDiagnosis(withVolumeCauses(state, own, volumes, wallMs));
  return unreadableDiagnoser(state, "jobs")(id, report, report);
}

function dependencyCauses(state: ClusterState, id: string, inflate: Inflate): readonly Cause[] {
  const { dependencies = [] } = readRecord(state, "jobs", `job/${id}`, inflate) ?? {};
  if (hasDisabledDependency(dependencies))
    return [{ kind: "predecessor", message: "a dependency is disabled, so the job runs only on request" }];
  const met = readRecord(state, "jobs", `progress/${id}`, inflate)?.met ?? [];
  const unmet = dependencies.map((each) => each.id).filter((each) => !met.includes(each));
  return unmet.length === 0 ? [] : [{ kind: "predecessor", message: unmetDependencies(id, unmet) }];
}

export function containerDiagnoses(
  state: ClusterState,
  isSelected: (path: string) => boolean,
  inflate: Inflate,
  wallMs: number | undefined,
): readonly DiagnosisReport[] {
  const withConflicts = conflictDiagnoser(state);
  const withTaskCauses = taskDiagnoser(state, "docker");
  const orUnreadable = unreadableDiagnoser(state, "docker");
  const { stated, absence, launchDelays } = createDiagnosisEnvironment(state, "docker");
  const pathOf = ({ namespace }: ContainerState, name: string) =>
    namespace === "" ? `/${name}` : `/${namespace}/${name}`;
  return [...readRecords(state, "docker", "container-state/", inflate)]
    .filter(([, each]) => isSelected(pathOf(each, each.name)))
    .slice(0, CONTAINERS_LISTED_MAX)
    .flatMap(([id, each]) => {
      const { name, namespace, home } = each;
      const volumes = mountedVolumes(state, namespace, id, inflate);
      const own = diagnoseContainer(pathOf(each, name), each, {
        reasons: stated(name, namespace || "*"),
        launchDelays: launchDelays?.(home?.agentId),
        hasVolumes: volumes.length > 0,
        isHomeAbsent:
          home !== undefined && absence({ ...home, host: home.hostname })?.state === "unreachable",
      });
      const diagnosis = withVolumeCauses(state, withConflicts(own, pathOf(each, id)), volumes, wallMs);
      const report = describeDiagnosis(
        withSkips(state, withTaskCauses(diagnosis, each.task?.id), each.skips, volumes),
      );
      return orUnreadable(each.namespace, diagnosis, report) ?? [];
    });
}
