// The lists of Kubernetes clusters and pods. They come from tasks, stated demand and the clusters' summaries, because the history omits
// Kubernetes' objects.

import type { Diagnosis } from "../../../explain/causes/model.ts";
import { visibleDemands } from "../../../explain/queue/report.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import {
  type KubernetesSummary,
  type PendingPods,
  SUMMARY_KEY_PREFIX,
} from "../../../frameworks/kubernetes/core/summary.ts";
import { REGISTRY_RECORDS } from "../../../frameworks/kubernetes/records/registry.ts";
import { tryDecode } from "../../../frameworks/runtime/records/codec.ts";
import { agentName } from "../../../kernel/agents/name.ts";
import { isKubernetes, KUBERNETES_STORE, kubernetesClusterOf } from "../../../kernel/built-in/frameworks.ts";
import { describeSkips } from "../../../kernel/declarations/skips.ts";
import { findBuiltInStore } from "../../../state/built-in/principal.ts";
import type { ClusterState, Framework, Task } from "../../../state/model.ts";
import { amountsOf } from "../amounts.ts";
import { frameworkUsage } from "../usage.ts";
import { frameworkWorkload, namespaceOf, taskLink } from "./workloads.ts";

/** The name of a pod's demand, or of the demand for a node that the pod waits for. */
const POD_DEMAND = /^(?:node for )?([^\s/]+\/[^\s/]+)$/;

export function clusterRows(state: ClusterState) {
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
      summary: settingsOf(state, framework),
      skips: skipsOf(state, framework),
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
        const agent = agentName(state.agents.get(agentId)?.spec) ?? null;
        const { cpus, mem } = amountsOf(resources);
        return { name: link.title, state: task.state, task: link, agentId, agent, launchedAt, cpus, mem };
      });
    const pending = [...pendingPods(state, framework)].map(([name, { cpus, mem }]) => ({
      name,
      state: "pending",
      cpus,
      mem,
      task: null,
      agentId: null,
      agent: null,
      launchedAt: null,
    }));
    const latest = new Map([...launched, ...pending].map((pod) => [pod.name, pod]));
    return [...latest.values()].map((pod) => ({ ...common, ...pod }));
  });
}

/** What each cluster has published about its pending pods. */
export function podReasons(state: ClusterState): ReadonlyMap<Framework, PendingPods> {
  return new Map(
    clustersOf(state).map((each) => [
      each,
      summaryOf(state, each)?.pendingPods ?? { listed: [], unlisted: 0 },
    ]),
  );
}

/** Only for a cluster with skips. @param subject the name of its framework */
export function clusterDiagnoses(state: ClusterState, subject: string): readonly Diagnosis[] {
  return clustersOf(state).flatMap((framework) => {
    const skips = framework.spec.name === subject ? skipsOf(state, framework) : [];
    if (skips.length === 0) return [];
    const running = [...framework.tasks.values()].filter((task) => task.state === "TASK_RUNNING").length;
    return {
      kind: "kubernetes",
      name: frameworkWorkload(framework).name,
      wanted: null,
      running,
      causes: [],
      skips,
    };
  });
}

function skipsOf(state: ClusterState, framework: Framework) {
  return describeSkips(summaryOf(state, framework)?.skips, state.wall, "The cluster");
}

function summaryOf(state: ClusterState, { spec }: Framework) {
  const key = SUMMARY_KEY_PREFIX + kubernetesClusterOf(spec);
  return tryDecode(
    REGISTRY_RECORDS.summary,
    findBuiltInStore(state, KUBERNETES_STORE)?.entries.get(key)?.value,
  );
}

function settingsOf(state: ClusterState, framework: Framework): KubernetesSummary | null {
  const summary = summaryOf(state, framework);
  return summary ? { minNodes: summary.minNodes, addOns: summary.addOns, store: summary.store } : null;
}

function clustersOf({ frameworks }: ClusterState): readonly Framework[] {
  return [...frameworks.values()].filter(({ spec }) => isKubernetes(spec));
}

type TaskKind = "control-plane" | "node" | "pod";

function isKind({ id }: Task, kind: TaskKind): boolean {
  return id.startsWith(`${kind}.`);
}

/** Returns the resources that each pending pod waits for, by its name. */
function pendingPods(state: ClusterState, framework: Framework) {
  const { listed } = summaryOf(state, framework)?.pendingPods ?? { listed: [], unlisted: 0 };
  const pods = new Map(listed.map(({ name, cpus, mem }) => [name, { cpus, mem }]));
  for (const { name, resources } of visibleDemands(state, framework.id)) {
    const [, pod] = POD_DEMAND.exec(name) ?? [];
    if (pod !== undefined) pods.set(pod, amountsOf(resources));
  }
  return pods;
}
