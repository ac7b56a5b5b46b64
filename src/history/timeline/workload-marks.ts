// The marks of jobs, Docker containers and Kubernetes clusters.

import { recordedText } from "../../explain/causes/texts.ts";
import { runEndText } from "../../explain/workloads/job.ts";
import {
  CONTAINER_RECORDS,
  type StoredDefinition,
  type StoredState,
} from "../../frameworks/docker/records/containers.ts";
import type { Run } from "../../frameworks/jobs/core/model.ts";
import { JOBS_RECORDS } from "../../frameworks/jobs/core/records.ts";
import { updateBetween } from "../../frameworks/jobs/core/update-run.ts";
import { type ClusterRecord, REGISTRY_RECORDS } from "../../frameworks/kubernetes/records/registry.ts";
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { shownName } from "../../kernel/agents/name.ts";
import { fromStoredJob } from "../../migrations/frameworks/jobs/definitions/stored.ts";
import { definitionChange } from "./definition-change.ts";
import type { MarkContent } from "./model.ts";
import { skipMarks } from "./skip-marks.ts";
import type { KeyChange, StoreChange } from "./store-change.ts";
import { ownedCluster, ownedContainer, ownedJob } from "./subjects.ts";

type Content = Pick<MarkContent, "action"> & Partial<MarkContent>;

export function jobMarks(change: StoreChange): readonly MarkContent[] {
  const definitions = change.changes("job/").map(
    ({ id, before, after }): MarkContent => ({
      ...ownedJob(id),
      kind: "job",
      severity: "neutral",
      action: `job ${after === undefined ? "deleted" : before === undefined ? "created" : "changed"}`,
      change: after === undefined ? { kind: "deletion" } : definitionChange(jobOf(before), jobOf(after)),
    }),
  );
  return [
    ...definitions,
    ...change.changes("run/").flatMap((each) => runMark(each) ?? []),
    ...skipMarks(change.changes("progress/"), JOBS_RECORDS.progress, ownedJob),
  ];
}

/** Not every viewer of a job may know the versions of its secrets. */
function jobOf(text: string | undefined): object | undefined {
  const job = tryDecode(JOBS_RECORDS.job, text);
  if (job === undefined) return undefined;
  const { secretVersions: _, ...run } = job.run;
  return fromStoredJob({ ...job, run });
}

const CAUSES = { request: "", schedule: " on schedule", dependencies: " after its dependencies" } as const;
const OUTCOMES = { succeeded: "success", failed: "critical", stopped: "neutral" } as const;

function runMark({ id, before, after }: KeyChange): MarkContent | null {
  const run = tryDecode(JOBS_RECORDS.run, after);
  if (run === undefined) return null;
  const content = { ...ownedJob(run.jobId), kind: "job", names: [id] } as const;
  const { end, cause, createdAt } = run;
  if (end === undefined)
    return before === undefined
      ? { ...content, severity: "neutral", action: `run started${CAUSES[cause.kind]}` }
      : updateMarkOf(content, tryDecode(JOBS_RECORDS.run, before), run);
  if (tryDecode(JOBS_RECORDS.run, before)?.end !== undefined) return null;
  return {
    ...content,
    kind: end.outcome === "failed" ? "failure" : "job",
    severity: OUTCOMES[end.outcome],
    failed: end.outcome === "failed" ? { taskId: `${run.jobId}_${run.id}.` } : undefined,
    action: `run ${end.outcome}`,
    detail: `after ${Math.round((end.at - createdAt) / 1_000)} s${end.message ? `: ${runEndText(run)}` : ""}`,
  };
}

function updateMarkOf(
  content: Omit<MarkContent, "severity" | "action">,
  before: Run | undefined,
  run: Run,
): MarkContent | null {
  const update = before && updateBetween(before, run);
  if (update === undefined) return null;
  const { held, ...changes } = update;
  const action = held === undefined ? "run updated" : held ? "run held" : "run released";
  const detail = Object.entries(changes)
    .map((pair) => pair.join(" "))
    .join(", ");
  return { ...content, severity: "neutral", action, ...(detail !== "" && { detail }) };
}

export function containerMarks(change: StoreChange): readonly MarkContent[] {
  const ownerOf = (id: string, container: StoredState) => ownedContainer(id, container, undefined);
  return [
    ...lifecycleMarks(change),
    ...change.changes("container/").flatMap((each) => updateMark(change, each) ?? []),
    ...skipMarks(change.changes("container-state/"), CONTAINER_RECORDS["container-state"], ownerOf),
  ];
}

function updateMark(change: StoreChange, { id, before, after }: KeyChange): MarkContent | null {
  const old = tryDecode(CONTAINER_RECORDS.container, before);
  const next = old && tryDecode(CONTAINER_RECORDS.container, after);
  const container =
    next && tryDecode(CONTAINER_RECORDS["container-state"], change.after(`container-state/${id}`));
  if (old === undefined || next === undefined || container === undefined) return null;
  const update = definitionChange(updatableSettings(old), updatableSettings(next));
  if (update.fields?.length === 0) return null;
  return {
    ...ownedContainer(id, container, next),
    kind: "container",
    severity: "neutral",
    action: "container updated",
    change: update,
  };
}

/** `docker update` changes the limits and the restart policy. The other settings can be confidential. */
export function updatableSettings({ definition: { hostConfig } }: StoredDefinition): object {
  const limits = Object.entries(hostConfig).filter(([, value]) => typeof value === "number");
  return { ...Object.fromEntries(limits), RestartPolicy: hostConfig.RestartPolicy };
}

function lifecycleMarks(change: StoreChange): readonly MarkContent[] {
  return change.changes("container-state/").flatMap(({ id, before, after }) => {
    const [old, next] = [
      tryDecode(CONTAINER_RECORDS["container-state"], before),
      tryDecode(CONTAINER_RECORDS["container-state"], after),
    ];
    const [container, content] = [next ?? old, containerContent(old, next)];
    if (container === undefined || content === null) return [];
    const key = `container/${id}`;
    const stored = tryDecode(CONTAINER_RECORDS.container, change.after(key) ?? change.before(key));
    if (stored?.definition.isInternal === true) return [];
    return {
      ...ownedContainer(id, container, stored),
      kind: "container",
      severity: "neutral",
      detail: old === undefined ? stored?.definition.config.Image : undefined,
      names: container.home === undefined ? [] : [shownName(container.home)],
      ...content,
      action: `container ${content.action}`,
      failed: content.kind === "failure" ? failedTask(old) : undefined,
    };
  });
}

function failedTask(container: StoredState | undefined): MarkContent["failed"] {
  const { task, health, startedAt } = container ?? {};
  const hasPassed = task?.phase === "running" && health && health.status === "healthy";
  return task && { taskId: task.id, launchedAt: task.phase === "running" ? startedAt : undefined, hasPassed };
}

const REMOVED: Content = { action: "removed", change: { kind: "deletion" } };

function containerContent(old: StoredState | undefined, next: StoredState | undefined): Content | null {
  if (old === undefined) return { action: "created", change: { kind: "definition" } };
  if (next === undefined) return old.status === "removing" ? null : REMOVED;
  if (next.status === "removing" && old.status !== "removing") return REMOVED;
  if (next.goal === "start" && old.goal !== "start")
    return { action: "started", change: { kind: "operation" } };
  if (next.finishedAt !== old.finishedAt) return exitContent(next, old.task?.isStoppedByUser === true);
  if (next.error !== "" && next.error !== old.error && old.goal === "start") return unstartedContent(next);
  if (next.task?.isStoppedByUser === true && old.task?.isStoppedByUser !== true)
    return { action: "stopped", change: { kind: "operation" } };
  if (next.health?.status === "unhealthy" && old.health?.status !== "unhealthy")
    return { kind: "failure", severity: "warning", action: "became unhealthy" };
  return null;
}

/** A start has failed only if the framework has given it up. */
function unstartedContent({ goal, error, cause }: StoredState): Content {
  const detail = recordedText(error, cause);
  return goal === "start"
    ? { severity: "warning", action: "not started yet", detail }
    : { kind: "failure", severity: "critical", action: "failed to start", detail };
}

function exitContent(
  { exitCode, isOomKilled, error, cause }: StoredState,
  isStoppedByUser: boolean,
): Content | null {
  if (isStoppedByUser) return null;
  const action = isOomKilled ? "ran out of memory" : `exited with code ${exitCode}`;
  const isFailure = exitCode !== 0 || isOomKilled;
  return isFailure
    ? { kind: "failure", severity: "critical", action, detail: recordedText(error, cause) }
    : { action };
}

export function kubernetesMarks(change: StoreChange): readonly MarkContent[] {
  const ownerOf = (name: string) => {
    const cluster = tryDecode(REGISTRY_RECORDS.cluster, change.after(`cluster/${name}`));
    return cluster && ownedCluster(cluster.spec);
  };
  return [
    ...clusterSpecMarks(change),
    ...skipMarks(change.changes("summary/"), REGISTRY_RECORDS.summary, ownerOf),
  ];
}

function clusterSpecMarks(change: StoreChange): readonly MarkContent[] {
  return change.changes("cluster/").flatMap(({ before, after }) => {
    const [old, next] = [
      tryDecode(REGISTRY_RECORDS.cluster, before),
      tryDecode(REGISTRY_RECORDS.cluster, after),
    ];
    if (next === undefined) return [];
    const verb = clusterVerb(old, next);
    return {
      ...ownedCluster(next.spec),
      kind: "deployment",
      severity: "neutral",
      action: `Kubernetes ${verb}`,
      change:
        verb === "deleted"
          ? { kind: "deletion" }
          : definitionChange(old && clusterSettings(old), clusterSettings(next)),
    };
  });
}

function clusterVerb(old: ClusterRecord | undefined, { spec, deletion }: ClusterRecord): string {
  if (old === undefined) return "created";
  if (deletion !== undefined) return "deleted";
  if (spec.generation !== old.spec.generation) return "upgraded";
  return spec.replicas === old.spec.replicas && spec.minNodes === old.spec.minNodes ? "changed" : "scaled";
}

/** Omits the addresses of etcd and of the downloads, which can contain credentials. */
function clusterSettings({
  spec: { replicas, minNodes, generation, addOns, nodeIdleTimeoutMs, pauseImage },
}: ClusterRecord): object {
  return { replicas, minNodes, generation, addOns, nodeIdleTimeoutMs, pauseImage };
}
