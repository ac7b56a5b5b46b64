// The `last-change` view: what was last changed about the subject of `tepui why`, when and by whom.

import { findSubjects, type WhySubject } from "../../explain/cluster/why.ts";
import type { Inflate } from "../../explain/stores/store-records.ts";
import { isKubernetes, kubernetesClusterOf } from "../../kernel/built-in/frameworks.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import { findAnyFramework } from "../../state/visibility/acl-objects.ts";
import { LOG_END, LOG_START } from "../segments.ts";
import { podReasons } from "../views/pool/kubernetes.ts";
import type { Subject } from "./model.ts";
import { ownedCluster, ownerOfTask, workloadsNamed } from "./subjects.ts";
import { type MarkSource, markSelector, marksBetween, type TimelineLine, toDetailedLine } from "./view.ts";

export interface LastChange {
  /** The last change. If it is only an operation, such as scaling, the last change of the definition follows it. */
  readonly changes: readonly TimelineLine[];
  /** The wall time at which the history starts. */
  readonly since: number;
}

const WORKLOAD_TYPES: ReadonlySet<Subject["type"]> = new Set(["service", "job", "container", "kubernetes"]);

type SubjectMatcher = (subject: Subject) => boolean;

/** @param index the last log index to search */
export async function lastChanges(
  source: MarkSource,
  index: number,
  matches: SubjectMatcher,
): Promise<LastChange["changes"]> {
  const select = markSelector(source.filter, { isChangesOnly: true });
  const found: TimelineLine[] = [];
  for await (const marks of marksBetween(source, { from: LOG_START, to: { ...LOG_END, index } }, "summary"))
    for (const mark of select(marks.filter(({ subject }) => matches(subject)))) {
      if (mark.change?.kind !== "operation") return [...found, toDetailedLine(mark)];
      if (found.length === 0) found.push(toDetailedLine(mark));
    }
  return found;
}

/**
 * Matches the workloads with this name, or else those of the tasks and pods with this name, or else a group and the
 * workloads that have been deleted. The result does not retain the state.
 */
export function workloadMatcher(
  state: ClusterState,
  name: string,
  hasName: (task: Task) => boolean,
  inflate: Inflate,
): SubjectMatcher {
  const path = name.replace(/^\/|\/$/g, "");
  const named = workloadsNamed(state, path, inflate);
  const known = named.length > 0 ? named : ownersOfTasks(state, name, hasName);
  const keys = new Set(known.map(keyOf));
  if (keys.size > 0) return (subject) => keys.has(keyOf(subject));
  return (subject) =>
    WORKLOAD_TYPES.has(subject.type) && (subject.id === path || `${subject.name}/`.startsWith(`${path}/`));
}

function keyOf({ type, id }: Subject): string {
  return `${type} ${id}`;
}

/** A pod belongs to its cluster, because the history omits Kubernetes' objects. */
function ownersOfTasks(
  state: ClusterState,
  name: string,
  hasName: (task: Task) => boolean,
): readonly Subject[] {
  const pending = [...podReasons(state)].filter(([, { listed }]) => listed.some((pod) => pod.name === name));
  return [
    ...pending.map(([framework]) => clusterOf(framework)),
    ...findSubjects(state, name, hasName).flatMap((each) => ownerOf(state, each) ?? []),
  ];
}

function ownerOf(state: ClusterState, subject: WhySubject): Subject | undefined {
  const framework = findAnyFramework(state, subject.frameworkId);
  if (framework !== undefined && isKubernetes(framework.spec)) return clusterOf(framework);
  if (framework === undefined || !("taskId" in subject)) return undefined;
  const { taskId } = subject;
  const task =
    framework.tasks.get(taskId) ??
    framework.unreachableTasks.get(taskId) ??
    framework.completedTasks.find(({ id }) => id === taskId);
  return task && ownerOfTask(state, framework, task).subject;
}

function clusterOf({ spec }: Framework): Subject {
  return ownedCluster({ name: kubernetesClusterOf(spec), role: spec.roles[0] ?? "*" }).subject;
}
