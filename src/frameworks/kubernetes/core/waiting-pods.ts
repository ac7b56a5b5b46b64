// Finds room for the pods that kube-scheduler could not place: retries them on existing nodes, or starts nodes.
import type { Resource } from "../../../contract/types.ts";
import { nodeNameOf } from "../model.ts";
import { PODS_PER_NODE_MAX } from "../network/labels.ts";
import { launchExecutor, offersForExecutor } from "./executors.ts";
import { freeOn } from "./extender.ts";
import {
  backoffMs,
  NODE_SETTLE_MS,
  OFFER_RECENT_MS,
  POD_RETRY_CLAIM_MS,
  POD_RETRY_MS_MAX,
  POD_RETRY_MS_MIN,
} from "./limits.ts";
import {
  executorsOf,
  isActive,
  isDaemon,
  nameOf,
  nameOfPod,
  suitsAgent,
  suitsNode,
  waitingPods,
} from "./lookups.ts";
import type { AgentOffers, Executor, PendingPod, Step } from "./model.ts";
import { nodeNamesInUse } from "./nodes.ts";
import { sumOf } from "./pod-size.ts";
import { take } from "./resources.ts";
import { nodeLabelsOf } from "./selectors.ts";
import { EXECUTOR_SIZES } from "./task-info.ts";

/** What a node has left after the waiting pods that are expected on it. */
interface Room {
  readonly node: Executor;
  readonly name: string;
  free: readonly Resource[];
  pods: number;
  hasAntiAffinity: boolean;
}

export function placeWaitingPods(step: Step): void {
  const { state } = step;
  const waiting = waitingPods(state);
  if (waiting.length === 0 || state.listed.size < 2) return;
  const rooms = executorsOf(state, "node")
    .filter(isActive)
    .map((node) => roomOf(step, node));
  let vacant = vacantAgents(step);
  function findRoom(pending: PendingPod): void {
    const fitting = rooms.filter((room) => fits(step, pending, room));
    const room = retryOn(step, pending, fitting) ?? fitting.find(({ node }) => isUntried(step, node));
    if (room !== undefined) claim(room, pending);
    else if (mayStartNode(step.now, pending)) {
      const node = startNode(step, pending, vacant);
      if (node === undefined) return;
      vacant = vacant.filter(({ place }) => nodeNameOf(place.host) !== nameOf(node));
      rooms.push(claim(roomOf(step, node), pending));
    }
  }
  for (const pending of waiting)
    step.guard(
      () => nameOfPod(pending.pod),
      () => findRoom(pending),
    );
}

export function mayStartNode(now: number, { pod, nextNodeAt }: PendingPod): boolean {
  return !isDaemon(pod) && now >= nextNodeAt;
}

/** Whether the node is starting, new or empty. Another node would be no better for a pod that fits on it. */
function isUntried({ now }: Pick<Step, "now">, { readySince = now, idleSince }: Executor): boolean {
  return idleSince !== undefined || now < readySince + NODE_SETTLE_MS;
}

/** kube-scheduler does not notice new offers, so it must be asked to try again. @returns the room that the pod will try */
function retryOn({ now, actions }: Step, pending: PendingPod, fitting: readonly Room[]): Room | undefined {
  const { pod, refusedOn } = pending;
  const room = fitting.find(({ node, name }) => refusedOn?.includes(name) ?? node.readySince !== undefined);
  if (room === undefined) return undefined;
  if (now >= pending.retryAt) {
    pending.retriedAt = now;
    pending.retryAt =
      now + POD_RETRY_CLAIM_MS + backoffMs(pending.retries++, POD_RETRY_MS_MIN, POD_RETRY_MS_MAX);
    actions.push({ kind: "retry-pod", pod });
    return room;
  }
  return pending.retries <= 1 && now < pending.retriedAt + POD_RETRY_CLAIM_MS ? room : undefined;
}

function startNode(
  step: Step,
  { pod, size }: PendingPod,
  vacant: readonly AgentOffers[],
): Executor | undefined {
  const needed = sumOf(size, EXECUTOR_SIZES.node);
  const offers = vacant.find(
    ({ place, free }) =>
      take(free, needed) &&
      suitsAgent(step, pod, { ...place, hostname: place.host, labels: nodeLabelsOf(place) }),
  );
  return offers && launchExecutor(step, "node", offers);
}

function vacantAgents(step: Step): readonly AgentOffers[] {
  const offers = offersForExecutor(step, "node");
  if (offers.length === 0) return [];
  const names = nodeNamesInUse(step.state);
  const occupied = new Set([...step.state.terminating.keys(), ...step.ports.foreignAgents()]);
  return offers.filter(({ place }) => !names.has(nodeNameOf(place.host)) && !occupied.has(place.agentId));
}

function roomOf(step: Step, node: Executor): Room {
  const name = nameOf(node);
  return { node, name, free: freeOn(step, node, name, OFFER_RECENT_MS), pods: 0, hasAntiAffinity: false };
}

function fits(step: Step, pending: PendingPod, room: Room): boolean {
  if (room.pods >= PODS_PER_NODE_MAX || (room.hasAntiAffinity && hasAntiAffinity(pending))) return false;
  return take(room.free, pending.size) !== undefined && suitsNode(step, pending.pod, room.node);
}

function claim(room: Room, pending: PendingPod): Room {
  room.free = take(room.free, pending.size)?.remaining ?? room.free;
  room.pods++;
  room.hasAntiAffinity ||= hasAntiAffinity(pending);
  return room;
}

function hasAntiAffinity({ pod }: PendingPod): boolean {
  return (
    (pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []).length > 0
  );
}
