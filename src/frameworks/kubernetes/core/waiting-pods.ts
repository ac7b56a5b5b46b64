// Finds room for the pods that kube-scheduler could not place: retries them on existing nodes, or starts nodes.
import type { Resource } from "../../../contract/types.ts";
import { PODS_PER_NODE_MAX } from "../network/labels.ts";
import { launchExecutor } from "./executors.ts";
import { takeForPod } from "./host-ports.ts";
import {
  backoffMs,
  NODE_SETTLE_MS,
  OFFER_RECENT_MS,
  POD_RETRY_CLAIM_MS,
  POD_RETRY_MS_MAX,
  POD_RETRY_MS_MIN,
} from "./limits.ts";
import { executorsOf, freeOn, isActive, nameOfPod, needsNode, waitingPods } from "./lookups.ts";
import type { Executor, PendingPod, State, Step } from "./model.ts";
import { Preferences } from "./preferences.ts";
import { type Site, siteOfNode, suits, type VacantSite, vacantSites } from "./sites.ts";

/** What a node has left after the waiting pods that are expected on it. */
interface Room extends Site {
  readonly node: Executor;
  free: readonly Resource[];
  pods: number;
}

export function placeWaitingPods(step: Step): void {
  const { state } = step;
  const waiting = waitingPods(state);
  if (waiting.length === 0 || state.listed.size < 2) return;
  const rooms = executorsOf(state, "node")
    .filter(isActive)
    .map((node) => roomOf(step, node));
  const preferences = new Preferences(step);
  let vacant = vacantSites(step);
  function startNode(pending: PendingPod, site: VacantSite | undefined): boolean {
    const node = site && launchExecutor(step, "node", site.offers);
    if (node === undefined) return false;
    vacant = vacant.filter(({ name }) => name !== site?.name);
    rooms.push(claim(step, roomOf(step, node), pending));
    return true;
  }
  function findRoom(pending: PendingPod): void {
    const mayStart = mayStartNode(step, pending);
    if (mayStart && startNode(pending, preferences.betterAgent(pending, vacant))) return;
    if (preferences.shouldWait(pending)) return;
    const fitting = rooms.filter(
      (room) => fits(step, pending, room) && preferences.meetsPodAffinity(pending.pod, room),
    );
    const room = retryOn(step, pending, fitting) ?? fitting.find(({ node }) => isUntried(step, node));
    if (room !== undefined) claim(step, room, pending);
    else if (mayStart) startNode(pending, preferences.fitting(pending, vacant)[0]);
  }
  for (const pending of waiting)
    step.guard(
      () => nameOfPod(pending.pod),
      () => findRoom(pending),
    );
}

export function mayStartNode({ state, now }: { state: State; now: number }, pending: PendingPod): boolean {
  return needsNode(state, pending.pod) && now >= pending.nextNodeAt;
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

function roomOf(step: Step, node: Executor): Room {
  return { ...siteOfNode(step.state, node), node, free: freeOn(step, node, OFFER_RECENT_MS), pods: 0 };
}

function fits(step: Step, { pod, size }: PendingPod, room: Room): boolean {
  if (room.pods >= PODS_PER_NODE_MAX || !suits(step, pod, room)) return false;
  return takeForPod(step, room.agentId, room.free, pod, size) !== undefined;
}

function claim(step: Step, room: Room, { pod, size }: PendingPod): Room {
  room.free = takeForPod(step, room.agentId, room.free, pod, size)?.remaining ?? room.free;
  room.pods++;
  return room;
}
