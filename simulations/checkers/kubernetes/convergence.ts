// What a healed Kubernetes cluster must reach. Each function returns what is missing, or null. Only CPUs are scarce.
import { hasEnded, isDaemon } from "../../../src/frameworks/kubernetes/core/lookups.ts";
import type { State } from "../../../src/frameworks/kubernetes/core/model.ts";
import { sizeOf } from "../../../src/frameworks/kubernetes/core/pod-size.ts";
import { allowsNode } from "../../../src/frameworks/kubernetes/core/selectors.ts";
import { statusOf } from "../../../src/frameworks/kubernetes/core/status.ts";
import type { ClusterSpec } from "../../../src/frameworks/kubernetes/model.ts";
import { NODE_RESOURCES } from "../../../src/frameworks/kubernetes/node/definition.ts";
import type { Agent, ClusterState } from "../../../src/state/model.ts";
import type { ApiServer } from "../../actors/kubernetes/api-server.ts";
import type { SimExecutor } from "../../actors/kubernetes/executor.ts";
import { KUBERNETES_ROLE } from "../../worlds/kubernetes/options.ts";
import { capacityOf, liveTasks, totalCpus } from "../preemption/usage.ts";

/** @param core the state of the framework's leader */
export function whyReplicasDiffer(
  spec: ClusterSpec,
  core: State | undefined,
  running: readonly SimExecutor[],
): string | null {
  if (core === undefined) return "the framework has no leader";
  const replicas = running.filter(({ node }) => node === undefined);
  if (replicas.length !== spec.replicas || !replicas.every(({ isServing }) => isServing))
    return `${replicas.filter(({ isServing }) => isServing).length} of ${replicas.length} replicas are ready, and ${spec.replicas} are wanted`;
  const status = statusOf(core);
  return status.isUpToDate ? null : `the cluster is not up to date: ${JSON.stringify(status)}`;
}

export function whyPodsWait(state: ClusterState, api: ApiServer): string | null {
  const agents = [...state.agents.values()].filter(({ connection }) => connection.kind === "connected");
  const nodeCpus = api.daemonSets.reduce<number>(
    (sum, { spec }) => sum + (sizeOf(spec.template.spec).scalars.cpus ?? 0),
    NODE_RESOURCES.cpus,
  );
  for (const pod of api.pods.values()) {
    if (pod.spec.nodeName !== undefined || hasEnded(pod)) continue;
    const fitting = agents.find((agent) => {
      const { hostname } = agent.spec;
      const hasNode = api.nodes.has(hostname);
      const cpus = (sizeOf(pod.spec).scalars.cpus ?? 0) + (hasNode ? 0 : nodeCpus);
      return (
        (hasNode || !isDaemon(pod)) &&
        allowsNode(pod, hostname, {}) &&
        Math.round(cpus * 1_000) <= freeCpus(state, agent) - heldForOtherPods(state, agent, api, pod)
      );
    });
    if (fitting !== undefined) return `the pod ${pod.metadata.name} fits on ${fitting.spec.hostname}`;
  }
  return null;
}

/** Without pods, the framework has only its replicas, and suppresses offers. */
export function whyNodesRemain(
  state: ClusterState,
  api: ApiServer,
  running: readonly SimExecutor[],
): string | null {
  const node = running.find((executor) => executor.node !== undefined);
  if (node !== undefined) return `${node.id} runs on ${node.container.machine}`;
  if (api.nodes.size > 0) return `the Nodes ${[...api.nodes.keys()]} exist`;
  const pod = [...api.pods.values()].find((each) => !hasEnded(each));
  if (pod !== undefined) return `the pod ${pod.metadata.name} exists`;
  const framework = [...state.frameworks.values()].find(({ suppressedRoles }) =>
    suppressedRoles.some((role) => role === KUBERNETES_ROLE),
  );
  if (framework === undefined || framework.offers.size > 0) return "the framework gets offers";
  const tasks = liveTasks(state).filter(({ role }) => role === KUBERNETES_ROLE);
  return tasks.length === running.length ? null : `the tasks are ${tasks.map(({ id }) => id)}`;
}

/** In thousandths. */
function freeCpus(state: ClusterState, { id }: Agent): number {
  const executors = [...state.frameworks.values()].flatMap((each) => [
    ...(each.executors.get(id)?.values() ?? []),
  ]);
  const tasks = liveTasks(state).filter(({ agentId }) => agentId === id);
  return capacityOf(state, id) - totalCpus([...tasks, ...executors]);
}

/** The queue keeps these CPUs for a larger pod until a batch task ends. A hold without a waiting pod is no excuse. */
function heldForOtherPods({ preemption }: ClusterState, { id }: Agent, api: ApiServer, pod: object): number {
  const names = [...api.pods.values()]
    .filter((each) => each !== pod && each.spec.nodeName === undefined && !hasEnded(each))
    .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  const parts = [...preemption.holds.values()].flatMap((hold) =>
    names.includes(hold.name) ? hold.parts : [],
  );
  return totalCpus(parts.filter(({ agentId }) => agentId === id));
}
