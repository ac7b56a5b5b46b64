// The lists of Kubernetes clusters and pods. They come from tasks and stated demand, because the history omits
// Kubernetes' objects.

import { parseSummary, SUMMARY_KEY_PREFIX } from "../../../frameworks/kubernetes/core/summary.ts";
import { isKubernetes, KUBERNETES_STORE } from "../../../kernel/built-in/frameworks.ts";
import { findBuiltInStore } from "../../../state/built-in/principal.ts";
import type { ClusterState, Framework, Task } from "../../../state/model.ts";
import { visibleDemands } from "../../../state/preemption/report.ts";
import { amountsOf } from "../amounts.ts";
import type { Inflate } from "../store-records.ts";
import { frameworkUsage } from "../usage.ts";
import { frameworkWorkload, namespaceOf, taskLink } from "./workloads.ts";

/** The name of a pod's demand, or of the demand for a node that the pod waits for. */
const POD_DEMAND = /^(?:node for )?([^\s/]+\/[^\s/]+)$/;

export function clusterRows(state: ClusterState) {
  const registry = findBuiltInStore(state, KUBERNETES_STORE);
  return clustersOf(state).map((framework) => {
    const { name } = frameworkWorkload(framework);
    const running = [...framework.tasks.values()].filter((task) => task.state === "TASK_RUNNING");
    const count = (kind: TaskKind): number => running.filter((task) => isKind(task, kind)).length;
    const { cpus, mem } = frameworkUsage(state, framework);
    const { kind: connection } = framework.connection;
    const controlPlane = count("control-plane");
    return {
      name,
      frameworkId: framework.id,
      namespace: namespaceOf(state, framework.spec.roles[0]),
      state: connection !== "connected" ? connection : controlPlane > 0 ? "running" : "waiting",
      controlPlane,
      nodes: count("node"),
      pods: count("pod"),
      cpus,
      mem,
      pending: pendingPods(state, framework).size,
      summary: parseSummary(registry?.entries.get(SUMMARY_KEY_PREFIX + name)?.value ?? "") ?? null,
    };
  });
}

/** Each pod appears once, with its latest task. */
export function podRows(state: ClusterState, inflate: Inflate) {
  return clustersOf(state).flatMap((framework) => {
    const { completedTasks, unreachableTasks, tasks } = framework;
    const common = {
      cluster: frameworkWorkload(framework).name,
      frameworkId: framework.id,
      namespace: namespaceOf(state, framework.spec.roles[0]),
    };
    const launched = [...completedTasks, ...unreachableTasks.values(), ...tasks.values()]
      .filter((task) => isKind(task, "pod"))
      .map((task) => {
        const { agentId, launchedAt, resources } = task;
        const link = taskLink({ state, framework, task, inflate });
        const agent = state.agents.get(agentId)?.spec.hostname ?? null;
        return { name: link.title, state: task.state, task: link, agentId, agent, launchedAt, resources };
      });
    const pending = [...pendingPods(state, framework)].map(([name, resources]) => ({
      name,
      state: "pending",
      resources,
      task: null,
      agentId: null,
      agent: null,
      launchedAt: null,
    }));
    const latest = new Map([...launched, ...pending].map((pod) => [pod.name, pod]));
    return [...latest.values()].map(({ resources, ...pod }) => {
      const { cpus, mem } = amountsOf(resources);
      return { ...common, ...pod, cpus, mem };
    });
  });
}

function clustersOf({ frameworks }: ClusterState): readonly Framework[] {
  return [...frameworks.values()].filter(({ spec }) => isKubernetes(spec));
}

type TaskKind = "control-plane" | "node" | "pod";

function isKind({ id }: Task, kind: TaskKind): boolean {
  return id.startsWith(`${kind}.`);
}

/** Returns the resources that each pending pod waits for, by its name. */
function pendingPods(state: ClusterState, { id }: Framework) {
  return new Map(
    visibleDemands(state, id).flatMap(({ name, resources }) => {
      const [, pod] = POD_DEMAND.exec(name) ?? [];
      return pod === undefined ? [] : [[pod, resources] as const];
    }),
  );
}
