// Where a pod may run, in the masters' terms. They use it to preempt for the pod and to move its volumes.

import {
  CLUSTER_NETWORK,
  LOCAL_NETWORKS_ATTRIBUTE,
  NETWORK_ATTRIBUTE,
} from "../../../kernel/network-names.ts";
import type { OfferConstraint, TaskPlacement } from "../../sdk/pure.ts";
import { matchesLabels } from "../client/label-selectors.ts";
import type { NodeTerms } from "../client/node-terms.ts";
import type { Pod, PodAffinityTerm } from "../client/types.ts";
import { MAINTENANCE_LEAD_MS } from "./limits.ts";
import { volumeTermsOf } from "./lookups.ts";
import type { State } from "./model.ts";
import { admits, userLabelsOf } from "./node-objects.ts";
import { bindingsOf } from "./pod-size.ts";
import { allowsNode, constraintsOf, HOSTNAME, locationOf, selectedAgents } from "./selectors.ts";

/** A CNI network of the same name is no substitute. */
export const ON_CLUSTER_NETWORK: readonly OfferConstraint[] = [
  { attribute: NETWORK_ATTRIBUTE, equals: CLUSTER_NETWORK },
  { attribute: LOCAL_NETWORKS_ATTRIBUTE, notMatches: `(.*,)?${CLUSTER_NETWORK}(,.*)?` },
];

export function agentConstraintsOf(
  state: State,
  pod: Pod,
  more: NodeTerms,
): readonly (readonly OfferConstraint[])[] {
  const labelled = labelledNodesFor(state, pod, more);
  const groups = [...constraintsOf(pod, more), ...(labelled.length === 0 ? [] : [[oneOf(labelled, "(?i)")]])];
  return groups.map((group) => [...group, ...ON_CLUSTER_NETWORK]);
}

/** The Nodes that the pod may select by a user's label. The masters know only the agents' attributes. */
export function labelledNodesFor(state: State, pod: Pod, more: NodeTerms): readonly string[] {
  if (constraintsOf(pod, more).some(({ length }) => length === 0)) return [];
  return [...state.nodeObjects].flatMap(([name, node]) =>
    Object.keys(userLabelsOf(node)).length > 0 && allowsNode(pod, name, node.metadata.labels ?? {}, more)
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
  const { namespace, ownerReferences: [owner] = [] } = pod.metadata;
  // A cordon is likely to have ended by the time of a move, and a taint is not.
  const tainted = [...state.nodeObjects].flatMap(([name, node]) =>
    admits({ ...node, spec: { ...node.spec, unschedulable: false } }, pod) ? [] : name,
  );
  const avoided =
    tainted.length === 0 ? [] : [{ agent: "hostname", notMatches: `(?i)${patternOf(tainted)}` } as const];
  const constraints = agentConstraintsOf(state, pod, volumeTermsOf(state, pod)).map((group) => [
    ...group,
    ...avoided,
  ]);
  const ports = bindingsOf(pod.spec).map(({ port }) => port);
  return {
    constraints,
    ports,
    maintenanceLeadSeconds: MAINTENANCE_LEAD_MS / 1_000,
    ...selectedAgents(pod),
    images: imagesOf(pod),
    ...(owner && { spreadGroup: `${namespace}/${owner.name}`, ...spreadOf(pod) }),
  };
}

/** The masters follow one topology key: that of an anti-affinity, preferably a wide one, or else of the first spread. */
function spreadOf({ metadata, spec }: Pod): Pick<TaskPlacement, "spreadBy" | "onePerAgent" | "maxSkew"> {
  const separatesReplicas = ({ labelSelector }: PodAffinityTerm) =>
    labelSelector !== undefined && matchesLabels(labelSelector, metadata.labels ?? {});
  const apart = (spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).filter(
    separatesReplicas,
  );
  const spreads = (spec.topologySpreadConstraints ?? []).filter(
    (each) => each.whenUnsatisfiable === "DoNotSchedule" && separatesReplicas(each),
  );
  const term = apart.find(({ topologyKey }) => topologyKey !== HOSTNAME) ?? apart[0] ?? spreads[0];
  const key = term?.topologyKey ?? HOSTNAME;
  const { maxSkew } = spreads.find(({ topologyKey }) => topologyKey === key) ?? {};
  return {
    onePerAgent: apart.length > 0,
    ...(key !== HOSTNAME && { spreadBy: locationOf(key) }),
    ...(maxSkew && { maxSkew }),
  };
}

function imagesOf({ spec }: Pod): NonNullable<TaskPlacement["images"]> {
  const needsLogin = (spec.imagePullSecrets ?? []).length > 0;
  const names = [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ image, imagePullPolicy }) =>
    image === undefined || imagePullPolicy === "Never" ? [] : image,
  );
  return [...new Set(names)].map((name) => ({ name, needsLogin }));
}
