// kube-scheduler has rules that the core does not know. If it leaves a pod off an empty node, the core doubts its own
// rules for that pod: it tries the other agents' nodes, and preempts only where kube-scheduler has accepted the pod.

import type { Pod } from "../../client/types.ts";
import type { PodClaims } from "../../storage/claims.ts";
import {
  NODE_SETTLE_MS,
  NODE_TRIAL_MS,
  NODE_UNUSED_MS_MIN,
  POD_UNSEEN_RETRIES_MAX,
  TRIAL_PAUSE_MS,
  TRIAL_ROUNDS_MAX,
  TRIAL_WAVE_NODES_MAX,
} from "../limits.ts";
import { isUnschedulable, nameOf, requestOffers } from "../lookups.ts";
import type { Executor, PendingPod, State, Step, Trial } from "../model.ts";
import { needsUnknownResources } from "../pod-size.ts";

export function newTrial(pod: Pod, claims: PodClaims, now: number): Trial {
  const isDoubted = hasUnknownNeeds(pod, claims);
  return { verdicts: new Map(), isDoubted, since: now, rounds: 1, nextRoundAt: Number.POSITIVE_INFINITY };
}

/** Whether only a running node can show that its agent suits the pod. */
function hasUnknownNeeds({ spec }: Pod, { terms }: PodClaims): boolean {
  return needsUnknownResources(spec) || terms.flat().some(({ isFromDriver }) => isFromDriver);
}

/** Starts over if the pod's claims have changed. */
export function refreshClaims({ state, ports, now }: Step, pending: PendingPod): void {
  const { version } = pending.claims;
  pending.claims = ports.claimsOf(pending.pod);
  if (pending.claims.version === version) return;
  pending.trial = newTrial(pending.pod, pending.claims, now);
  requestOffers(state);
}

/** @param nodes those that suit the pod, as far as the core knows */
export function recordVerdicts(step: Step, pending: PendingPod, nodes: readonly Executor[]): void {
  const { pod, trial } = pending;
  // The extender has not seen the pod again, so kube-scheduler no longer accepts these nodes.
  if (pending.retries >= POD_UNSEEN_RETRIES_MAX && isUnschedulable(pod)) delete pending.refusedOn;
  const { refusedOn = [] } = pending;
  const isOverturned = refusedOn.some((name) => trial.verdicts.get(name) === "rejected");
  if (isOverturned) trial.isDoubted = hasUnknownNeeds(pod, pending.claims);
  if (isOverturned || step.now >= trial.nextRoundAt) startRound(step, trial);
  for (const name of refusedOn) trial.verdicts.set(name, "accepted");
  askForVerdict(step, pending, nodes);
  for (const node of nodes) if (isRejection(step, pending, node)) reject(step, trial, node);
  const kept = nodes.find(({ idleSince }) => idleSince === undefined) ?? nodes[0];
  trial.keptNode = trial.isDoubted ? kept : undefined;
}

/** A pod is otherwise retried only where it fits, and a new term does not know the earlier requests to the extender. */
function askForVerdict({ now, actions }: Step, pending: PendingPod, nodes: readonly Executor[]): void {
  const { pod, trial, refusedOn = [] } = pending;
  const since = Math.max(trial.since, trial.askedAt ?? trial.since);
  const isOpen = (node: Executor) =>
    now >= Math.max(since, node.idleSince ?? now) + NODE_SETTLE_MS &&
    !refusedOn.includes(nameOf(node)) &&
    trial.verdicts.get(nameOf(node)) !== "rejected";
  if (!nodes.some(isOpen)) return;
  trial.askedAt = now;
  actions.push({ kind: "retry-pod", pod });
}

function isRejection({ now }: Step, { trial, refusedOn, filteredAt }: PendingPod, node: Executor): boolean {
  if (node.idleSince === undefined || now < Math.max(node.idleSince, trial.since) + NODE_TRIAL_MS)
    return false;
  if (trial.verdicts.get(nameOf(node)) === "rejected") return false;
  // After a successful filter, kube-scheduler waits for the pod's volumes before it binds the pod.
  if (refusedOn === undefined) return filteredAt === undefined || now >= filteredAt + NODE_UNUSED_MS_MIN;
  return !refusedOn.includes(nameOf(node));
}

function reject({ state, now }: Step, trial: Trial, node: Executor): void {
  trial.verdicts.set(nameOf(node), "rejected");
  trial.isDoubted = true;
  trial.nextRoundAt = now + TRIAL_PAUSE_MS;
  requestOffers(state);
}

function startRound({ state, now }: Step, trial: Trial): void {
  trial.nextRoundAt = Number.POSITIVE_INFINITY;
  if (trial.rounds >= TRIAL_ROUNDS_MAX) return;
  for (const name of nodesWith(trial, "rejected")) trial.verdicts.delete(name);
  trial.rounds++;
  trial.since = now;
  requestOffers(state);
}

export function nodesWith({ verdicts }: Trial, verdict: "accepted" | "rejected"): readonly string[] {
  return [...verdicts].flatMap(([name, each]) => (each === verdict ? name : []));
}

/** Each wave doubles the nodes that have been tried. @param unused the nodes for the pod that are starting or empty */
export function waveSize({ spec }: State, trial: Trial, unused: number): number {
  const room = (spec.minNodes ?? 0) + 2 * TRIAL_WAVE_NODES_MAX - unused;
  return Math.max(0, Math.min(Math.max(1, nodesWith(trial, "rejected").length), TRIAL_WAVE_NODES_MAX, room));
}
