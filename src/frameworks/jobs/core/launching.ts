// Matches offers to waiting runs, by priority and then by age, and spreads each run's tasks across the offers. A task
// is persisted before it is launched, so that the next leader can reconcile it.
import type { Offer, OfferOperation } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { OfferRest } from "../../services/parts.ts";
import { DECLINE_SECONDS, LAUNCHES_PER_TURN_MAX } from "./limits.ts";
import type { Run, RunInHand, Task } from "./model.ts";
import type { TaskToPlace } from "./ports.ts";
import { awaitWord } from "./reconciling.ts";
import { canLaunch, refreshWaiting } from "./runs.ts";
import { keepTask, roleOf, type Turn, taskIdOf } from "./turn.ts";

interface OfferInUse {
  readonly offer: Offer;
  rest: OfferRest;
  readonly operations: OfferOperation[];
}

export function useOffers(turn: Turn, offers: readonly Offer[]): void {
  const open = offers.map((offer): OfferInUse => {
    return { offer, rest: { offer, left: offer.resources }, operations: [] };
  });
  const isCut = launchAll(turn, open);
  const refuseSeconds = isCut ? 0 : DECLINE_SECONDS;
  for (const { offer, operations } of open) {
    if (operations.length > 0)
      turn.actions.push({ kind: "accept", offerIds: [offer.id.value], operations, refuseSeconds });
  }
  const unused = open.filter(({ operations }) => operations.length === 0);
  const offerIds = unused.map(({ offer }) => offer.id.value);
  if (offerIds.length > 0) turn.actions.push({ kind: "decline", offerIds, refuseSeconds });
  if (turn.state.waiting.size === 0) turn.actions.push({ kind: "suppress", roles: [] });
}

/** @returns true if the launch limit per step was reached, so the offers may still fit more tasks */
function launchAll(turn: Turn, open: readonly OfferInUse[]): boolean {
  let launches = 0;
  for (const hand of inOrder(turn)) {
    let next = 0;
    while (canLaunch(turn.state, hand)) {
      if (launches === LAUNCHES_PER_TURN_MAX) return true;
      const used = launchNext(turn, hand, open, next);
      if (used === undefined) break;
      next = used + 1;
      launches++;
    }
    refreshWaiting(turn, hand);
  }
  return false;
}

function inOrder({ state }: Turn): readonly RunInHand[] {
  const hands = [...state.waiting].flatMap((id) => state.runs.get(id) ?? []);
  return hands.sort(({ run: a }, { run: b }) => {
    return b.work.priority - a.work.priority || a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1);
  });
}

/**
 * @param first the index of the offer to try first
 * @returns the index of the offer used, or undefined if the task fits none
 */
function launchNext(
  turn: Turn,
  hand: RunInHand,
  open: readonly OfferInUse[],
  first: number,
): number | undefined {
  const [index = hand.tasks.size] = hand.ready;
  const before = hand.tasks.get(index);
  const request = requestOf(turn, hand.run, index, (before?.attempt ?? 0) + 1);
  const role = roleOf(hand.run.work);
  for (let tried = 0; tried < open.length; tried++) {
    const at = (first + tried) % open.length;
    const use = open[at];
    if (use === undefined) return undefined;
    if ((use.offer.allocation_info?.role ?? role) !== role) continue;
    const placement = turn.ports.place(use.rest, request);
    if (placement.kind === "refused") continue;
    use.rest = placement.rest;
    pushAll(use.operations, placement.operations);
    keepTask(turn, hand, launched(turn, use.offer, request, before));
    awaitWord(turn, request.taskId);
    return at;
  }
  return undefined;
}

function requestOf({ state }: Turn, run: Run, index: number, attempt: number): TaskToPlace {
  const { id: runId, jobId, work, cause, createdAt } = run;
  const owner = state.jobs.get(jobId)?.definition.labels.owner;
  const taskId = taskIdOf(run, index, attempt);
  const scheduled = cause.kind === "schedule" ? { scheduledAt: cause.at } : {};
  return { taskId, jobId, runId, index, attempt, work, createdAt, owner, ...scheduled };
}

function launched(
  { nowMs }: Turn,
  { agent_id, hostname }: Offer,
  { index, attempt }: TaskToPlace,
  before: Task | undefined,
): Task {
  return {
    index,
    attempt,
    failures: before?.failures ?? 0,
    lost: before?.lost ?? 0,
    phase: "live",
    state: "TASK_STAGING",
    agentId: agent_id.value,
    host: hostname,
    launchedAt: nowMs,
  };
}
