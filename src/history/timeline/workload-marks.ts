// The marks of jobs, Docker containers and Kubernetes clusters.

import { CONTAINER_RECORDS, type StoredState } from "../../frameworks/docker/records/containers.ts";
import { JOBS_RECORDS } from "../../frameworks/jobs/core/records.ts";
import { REGISTRY_RECORDS } from "../../frameworks/kubernetes/records/registry.ts";
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import type { MarkContent } from "./model.ts";
import { skipMarks } from "./skip-marks.ts";
import type { KeyChange, StoreChange } from "./store-change.ts";
import { atPath, type Owned, ownedContainer, ownedJob } from "./subjects.ts";

type Content = Pick<MarkContent, "action"> & Partial<MarkContent>;

export function jobMarks(change: StoreChange): readonly MarkContent[] {
  const definitions = change.changes("job/").map(
    ({ id, before, after }): MarkContent => ({
      ...ownedJob(id),
      kind: "job",
      severity: "neutral",
      action: `job ${after === undefined ? "deleted" : before === undefined ? "created" : "changed"}`,
    }),
  );
  return [
    ...definitions,
    ...change.changes("run/").flatMap((each) => runMark(each) ?? []),
    ...skipMarks(change.changes("progress/"), JOBS_RECORDS.progress, ownedJob),
  ];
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
      : null;
  if (tryDecode(JOBS_RECORDS.run, before)?.end !== undefined) return null;
  return {
    ...content,
    kind: end.outcome === "failed" ? "failure" : "job",
    severity: OUTCOMES[end.outcome],
    action: `run ${end.outcome}`,
    detail: `after ${Math.round((end.at - createdAt) / 1_000)} s${end.message ? `: ${end.message}` : ""}`,
  };
}

export function containerMarks(change: StoreChange): readonly MarkContent[] {
  const ownerOf = (id: string, container: StoredState) => ownedContainer(id, container, undefined);
  return [
    ...lifecycleMarks(change),
    ...skipMarks(change.changes("container-state/"), CONTAINER_RECORDS["container-state"], ownerOf),
  ];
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
      names: container.home === undefined ? [] : [container.home.hostname],
      ...content,
      action: `container ${content.action}`,
    };
  });
}

function containerContent(old: StoredState | undefined, next: StoredState | undefined): Content | null {
  if (old === undefined) return { action: "created" };
  if (next === undefined) return old.status === "removing" ? null : { action: "removed" };
  if (next.status === "removing" && old.status !== "removing") return { action: "removed" };
  if (next.goal === "start" && old.goal !== "start") return { action: "started" };
  if (next.finishedAt !== old.finishedAt) return exitContent(next, old.task?.isStoppedByUser === true);
  if (next.error !== "" && next.error !== old.error && old.goal === "start")
    return { kind: "failure", severity: "critical", action: "failed to start", detail: next.error };
  if (next.task?.isStoppedByUser === true && old.task?.isStoppedByUser !== true) return { action: "stopped" };
  if (next.health?.status === "unhealthy" && old.health?.status !== "unhealthy")
    return { kind: "failure", severity: "warning", action: "became unhealthy" };
  return null;
}

function exitContent(
  { exitCode, isOomKilled, error }: StoredState,
  isStoppedByUser: boolean,
): Content | null {
  if (isStoppedByUser) return null;
  const action = isOomKilled ? "ran out of memory" : `exited with code ${exitCode}`;
  const isFailure = exitCode !== 0 || isOomKilled;
  return isFailure ? { kind: "failure", severity: "critical", action, detail: error } : { action };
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

function ownedCluster({ name, role }: { readonly name: string; readonly role: string }): Owned {
  const path = role === "*" ? name : `/${role}/${name}`;
  return {
    subject: atPath("kubernetes", path).subject,
    access: atPath("kubernetes", role === "*" ? "/" : path).access,
  };
}

function clusterSpecMarks(change: StoreChange): readonly MarkContent[] {
  return change.changes("cluster/").flatMap(({ before, after }) => {
    const [old, next] = [
      tryDecode(REGISTRY_RECORDS.cluster, before),
      tryDecode(REGISTRY_RECORDS.cluster, after),
    ];
    if (next === undefined) return [];
    const { generation } = next.spec;
    const changed = generation === old?.spec.generation ? "scaled" : "upgraded";
    const verb = old === undefined ? "created" : next.deletion === undefined ? changed : "deleted";
    return {
      ...ownedCluster(next.spec),
      kind: "deployment",
      severity: "neutral",
      action: `Kubernetes ${verb}`,
    };
  });
}
