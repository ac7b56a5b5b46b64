// Tells the master which tasks will be replaced, so that it holds their resources and their quota. A pod with a claim may
// have only one agent to go to. After a reboot it also needs a control plane, its node and that node's DaemonSets.
import type { Restart } from "../../../sdk/pure.ts";
import type { Pod } from "../../client/types.ts";
import { type ClusterSpec, frameworkNameOf } from "../../model.ts";
import { CONTROLLERS_TAKEOVER_MS, POD_RECREATION_MS } from "../limits.ts";
import { daemonNodeOf, executorsOf, hasEnded, isActive, nodesByName, podNameOf } from "../lookups.ts";
import type { ExecutorRecord, State, Step } from "../model.ts";
import { AGENT_ID } from "../selectors.ts";

type Context = Pick<Step, "state" | "ports" | "now">;

/** The name of the replicas' demand and of their restart group. */
export function controlPlaneName({ name }: ClusterSpec): string {
  return `${frameworkNameOf(name)} control plane`;
}

export function groupOfExecutor(
  spec: ClusterSpec,
  { kind, agentId }: Pick<ExecutorRecord, "kind" | "agentId">,
): string {
  return kind === "node" ? `node on ${agentId}` : controlPlaneName(spec);
}

export function groupOfPod(pod: Pod, agentId: string | undefined): string | undefined {
  const owner = pod.metadata.ownerReferences?.find(({ kind }) => kind === "DaemonSet");
  return owner === undefined
    ? groupOfClaims(pod)
    : groupOfDaemon({ ...pod.metadata, name: owner.name }, agentId);
}

function groupOfDaemon(
  { namespace, name }: Pick<Pod["metadata"], "namespace" | "name">,
  agentId: string | undefined,
): string {
  return `DaemonSet ${namespace}/${name} on ${agentId}`;
}

/** A Deployment's next pod has another name, but the same claims. */
function groupOfClaims({
  metadata,
  spec: { volumes = [], restartPolicy = "Always" },
}: Pod): string | undefined {
  const [claim] = volumes
    .flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])
    .sort();
  return claim === undefined || restartPolicy !== "Always"
    ? undefined
    : `claim ${metadata.namespace}/${claim}`;
}

/** A deletion does not tell whether a controller will create another pod. The controllers may have been lost with the node. */
export function expectSuccessor({ state, now }: Step, pod: Pod): void {
  for (const [uid, { until }] of state.deletedPods) if (until <= now) state.deletedPods.delete(uid);
  const { metadata, spec } = pod;
  if (
    spec.nodeName === undefined ||
    metadata.ownerReferences === undefined ||
    groupOfClaims(pod) === undefined
  )
    return;
  const waitMs = nodesByName(state).has(spec.nodeName) ? POD_RECREATION_MS : CONTROLLERS_TAKEOVER_MS;
  state.deletedPods.set(metadata.uid, { pod, until: now + waitMs });
}

export function podRestartsOf(context: Context): readonly Restart[] {
  const { state, now } = context;
  const reachable = new Set(
    executorsOf(state, "node").flatMap((node) =>
      node.unreachableSince === undefined ? node.record.agentId : [],
    ),
  );
  const deleted = [...state.deletedPods.values()].flatMap(({ pod, until }) => (now < until ? pod : []));
  const pods = [...state.pods.values(), ...deleted]
    .filter(({ metadata }) => !reachable.has(state.latestTasks.get(metadata.uid)?.agentId ?? ""))
    // An evicted pod stays until a user deletes it.
    .filter((pod) => !hasEnded(pod) || pod.metadata.deletionTimestamp !== undefined)
    .sort((a, b) => Number(state.pending.has(b.metadata.uid)) - Number(state.pending.has(a.metadata.uid)));
  const own = pods.flatMap((pod) => {
    const group = groupOfPod(pod, daemonNodeOf(state, pod)?.metadata.labels?.[AGENT_ID]);
    return group === undefined ? [] : { group, pod };
  });
  const shared = own.flatMap(({ pod }) => nodeGroupsFor(context, pod).map((group) => ({ group, pod })));
  return [
    ...Map.groupBy([...own.filter(({ pod }) => isServable(state, pod)), ...shared], ({ group }) => group),
  ].flatMap(([group, all]) =>
    all.slice(0, 1).map(({ pod }) => ({ group, count: all.length, demandName: podNameOf(pod) })),
  );
}

/** A DaemonSet's pod starts no node. */
function isServable(state: State, pod: Pod): boolean {
  if (groupOfClaims(pod) !== undefined) return true;
  const node = nodesByName(state).get(daemonNodeOf(state, pod)?.metadata.name ?? "");
  return node !== undefined && isActive(node) && state.pending.has(pod.metadata.uid);
}

function nodeGroupsFor({ state, ports }: Context, pod: Pod): readonly string[] {
  const { agentId } = ports.volumesOf(pod);
  if (agentId === null) return [];
  const daemons = [...state.daemonSets.values()].map(({ metadata }) => groupOfDaemon(metadata, agentId));
  return [groupOfExecutor(state.spec, { kind: "node", agentId }), ...daemons];
}
