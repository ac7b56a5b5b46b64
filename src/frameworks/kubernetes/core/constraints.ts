// Where a pod may run, in the masters' terms. They use it to preempt for the pod and to move its volumes.

import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../../contract/cluster-network.ts";
import type { OfferConstraint, TaskPlacement } from "../../sdk/pure.ts";
import { matchesLabels } from "../client/label-selectors.ts";
import type { Pod, PodAffinityTerm } from "../client/types.ts";
import type { State } from "./model.ts";
import { admits, userLabelsOf } from "./node-objects.ts";
import { bindingsOf } from "./pod-size.ts";
import { allowsNode, constraintsOf, HOSTNAME } from "./selectors.ts";

export const ON_CLUSTER_NETWORK = { attribute: NETWORK_ATTRIBUTE, equals: CLUSTER_NETWORK };

export function agentConstraintsOf(state: State, pod: Pod): readonly (readonly OfferConstraint[])[] {
  const labelled = labelledNodesFor(state, pod);
  const groups = [...constraintsOf(pod), ...(labelled.length === 0 ? [] : [[oneOf(labelled, "(?i)")]])];
  return groups.map((group) => [...group, ON_CLUSTER_NETWORK]);
}

/** The Nodes that the pod may select by a user's label. The masters know only the agents' attributes. */
export function labelledNodesFor(state: State, pod: Pod): readonly string[] {
  if (constraintsOf(pod).some(({ length }) => length === 0)) return [];
  return [...state.nodeObjects].flatMap(([name, node]) =>
    Object.keys(userLabelsOf(node)).length > 0 && allowsNode(pod, name, node.metadata.labels ?? {})
      ? name
      : [],
  );
}

export function oneOf(hostnames: readonly string[], flags = ""): OfferConstraint {
  return { agent: "hostname", matches: flags + patternOf(hostnames) };
}

function patternOf(hostnames: readonly string[]): string {
  return hostnames.map((name) => name.replaceAll(/[^\w-]/g, "\\$&")).join("|");
}

/** A volume that moves next to another replica's could leave its pod without a node that kube-scheduler accepts. */
export function placementOf(state: State, pod: Pod): TaskPlacement {
  const { namespace, ownerReferences: [owner] = [], labels = {} } = pod.metadata;
  const apart = pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const separatesReplicas = ({ topologyKey, labelSelector }: PodAffinityTerm) =>
    topologyKey === HOSTNAME && labelSelector !== undefined && matchesLabels(labelSelector, labels);
  const onePerAgent = apart.some(separatesReplicas);
  const { maxSkew } =
    pod.spec.topologySpreadConstraints?.find(
      (each) => each.whenUnsatisfiable === "DoNotSchedule" && separatesReplicas(each),
    ) ?? {};
  // A cordon is likely to have ended by the time of a move, and a taint is not.
  const tainted = [...state.nodeObjects].flatMap(([name, node]) =>
    admits({ ...node, spec: { ...node.spec, unschedulable: false } }, pod) ? [] : name,
  );
  const avoided =
    tainted.length === 0 ? [] : [{ agent: "hostname", notMatches: `(?i)${patternOf(tainted)}` } as const];
  const constraints = agentConstraintsOf(state, pod).map((group) => [...group, ...avoided]);
  const ports = bindingsOf(pod.spec).map(({ port }) => port);
  return {
    constraints,
    ports,
    images: imagesOf(pod),
    ...(owner && { spreadGroup: `${namespace}/${owner.name}`, onePerAgent, ...(maxSkew && { maxSkew }) }),
  };
}

function imagesOf({ spec }: Pod): NonNullable<TaskPlacement["images"]> {
  const needsLogin = (spec.imagePullSecrets ?? []).length > 0;
  const names = [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ image, imagePullPolicy }) =>
    image === undefined || imagePullPolicy === "Never" ? [] : image,
  );
  return [...new Set(names)].map((name) => ({ name, needsLogin }));
}
