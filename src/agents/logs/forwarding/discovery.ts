// Finds the containers and pods that write output. Their attributes come only from the agent's records.
import { parseExecutorLabels, taskCgroupOf } from "../../../contract/executor-labels.ts";
import { labelTextsOf } from "../../../contract/labels.ts";
import { SHARED_LOG_LABEL } from "../../../contract/task-logs.ts";
import { optsOutOfForwarding } from "../../../contract/workload-policy/log-opt-out.ts";
import { readWorkloadLabel } from "../../../kernel/declarations/workload.ts";
import { workloadInId } from "../../../migrations/kernel/undeclared-tasks.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../../checkpoints/records.ts";
import { policyOf } from "../../policy/launch-policy.ts";
import { type AgentState, tasksWithin } from "../../views/agent-state.ts";
import { writesOwnFiles } from "../task-logs.ts";
import { FORWARD_ATTRIBUTE_CHARACTERS_MAX } from "./limits.ts";
import type { Attributes, SourceState } from "./model.ts";
import { workloadAttributes } from "./shared-log.ts";

/** By ids that are valid file names. Only a new source is described; null if it has opted out. */
export type LiveSources = ReadonlyMap<string, () => Omit<SourceState, "positions"> | null>;

/** A pod's task declares the pod's cgroup, and has the pod's name. */
const POD = /^pod([\da-f-]{36}) ([a-z\d-]{1,63})\/([a-z\d.-]{1,253})$/;

export function liveSources(state: AgentState): LiveSources {
  const sources = new Map<string, () => Omit<SourceState, "positions"> | null>();
  for (const container of state.containers.values()) {
    const { containerId, phase, spec, executor } = container;
    if (phase === "ended" || container.kind === "pod" || !writesOwnFiles(spec)) continue;
    const { sandbox } = spec;
    sources.set(containerId, () =>
      isForwarded(state, container) ? { sandbox, ...attributionOf(state, container) } : null,
    );
    if (executor === null || !parseExecutorLabels(executor).delegatesCgroup) continue;
    for (const task of tasksWithin(state, containerId)) {
      const [, uid, namespace = "", name = ""] =
        POD.exec(`${taskCgroupOf(task.info)} ${task.info.name}`) ?? [];
      if (uid === undefined || isTerminal(task.state) || [task.info, executor].some(optsOutOfForwarding))
        continue;
      const pod = { "k8s.namespace.name": namespace, "k8s.pod.name": name, "k8s.pod.uid": uid };
      sources.set(`${containerId}.${uid}`, () => ({
        sandbox,
        podLogs: `log/pods/${namespace}_${name}_${uid}`,
        resource: { ...describe(state, container, task), ...pod },
      }));
    }
  }
  return sources;
}

/**
 * A container follows its parent. The tasks of a custom executor share its files and come and go, so only the executor can opt out.
 * If a container's own task is already forgotten, its choice is unknown, and its output must not leak.
 */
function isForwarded(state: AgentState, container: ContainerRecord): boolean {
  const parent = container.parent && state.containers.get(container.parent);
  if (optsOutOfForwarding(container.executor) || (parent && !isForwarded(state, parent))) return false;
  if (container.kind !== "command" && container.kind !== "member") return true;
  const [task] = tasksWithin(state, container.containerId);
  return task !== undefined && !optsOutOfForwarding(task.info);
}

/** No task in a namespace may write into another workload's log. */
function attributionOf(
  state: AgentState,
  container: ContainerRecord,
): Pick<SourceState, "resource" | "isShared"> {
  const resource = describe(state, container);
  const [task] = tasksWithin(state, container.containerId);
  const isShared =
    labelTextsOf(task?.info ?? {})[SHARED_LOG_LABEL] === "true" && !("service.namespace" in resource);
  return { resource, ...(isShared && { isShared }) };
}

/** An executor and its nested containers count toward the workload of its first task. */
function describe(state: AgentState, container: ContainerRecord, pod?: TaskRecord): Attributes {
  const { containerId, parent = containerId, executorId, frameworkId } = container;
  const task = pod ?? tasksWithin(state, containerId)[0] ?? tasksWithin(state, parent)[0];
  const framework = state.frameworks.get(frameworkId) ?? { name: "standalone" };
  const declared =
    task && (readWorkloadLabel({ labels: task.info.labels }) ?? workloadInId(framework, task.taskId));
  const { kind, path } = declared ?? { kind: "framework", path: `/${framework.name}` };
  const namespace = container.namespace ?? policyOf(state, container)?.name;
  const instance = (container.kind === "member" ? task : pod)?.taskId ?? (executorId || containerId);
  return {
    ...workloadAttributes({ workload: path, namespace: namespace ?? "" }),
    "service.instance.id": instance.slice(-FORWARD_ATTRIBUTE_CHARACTERS_MAX),
    "tepui.workload.kind": kind,
    "host.name": state.settings.info.hostname,
  };
}
