// Dispatches the timers (alarms) that are due.
import { heapPop } from "../../../kernel/heap.ts";
import { ALARMS_PER_TURN_MAX, LEFTOVERS_PER_TURN_MAX } from "./limits.ts";
import type { Alarm, RunInHand } from "./model.ts";
import { askAgain } from "./reconciling.ts";
import { askForOffers, giveUpLaunch, refreshWaiting } from "./runs.ts";
import { runDue } from "./schedules.ts";
import { isEarlier, setAlarm, type Turn } from "./turn.ts";
import { giveUpTask } from "./updates.ts";

/** Handles one batch. If more alarms are due, the next step runs immediately. */
export function handleAlarms(turn: Turn): void {
  const { alarms } = turn.state;
  for (let handled = 0; handled < ALARMS_PER_TURN_MAX; handled++) {
    if ((alarms[0]?.at ?? Number.POSITIVE_INFINITY) > turn.nowMs) return;
    const alarm = heapPop(alarms, isEarlier);
    if (alarm !== undefined) handle(turn, alarm);
  }
}

function handle(turn: Turn, alarm: Alarm): void {
  if (alarm.kind === "schedule") runDue(turn, alarm.jobId, alarm.scheduleId);
  else if (alarm.kind === "ask-again") askAgain(turn);
  else if (alarm.kind === "revive-again") reviveAgain(turn);
  else if (alarm.kind === "tidy") tidy(turn);
  else {
    const hand = turn.state.runs.get(alarm.runId);
    if (hand === undefined) return;
    if (alarm.kind === "launch-by") giveUpLaunch(turn, hand);
    else handleOfTask(turn, hand, alarm);
  }
}

function handleOfTask(
  turn: Turn,
  hand: RunInHand,
  { kind, index }: Extract<Alarm, { readonly index: number }>,
): void {
  const task = hand.tasks.get(index);
  if (task === undefined) return;
  if (kind === "unreachable") giveUpTask(turn, hand, task);
  else if (task.phase === "waiting" && (task.retryAt ?? 0) <= turn.nowMs) {
    hand.ready.add(index);
    refreshWaiting(turn, hand);
  }
}

function reviveAgain(turn: Turn): void {
  turn.state.isReviving = false;
  if (turn.state.waiting.size > 0) askForOffers(turn);
}

function tidy({ state, kept, nowMs }: Turn): void {
  for (const { runId, index } of state.leftovers.splice(0, LEFTOVERS_PER_TURN_MAX)) {
    kept.push({ kind: "task", runId, index, value: undefined });
  }
  if (state.leftovers.length > 0) setAlarm(state, { at: nowMs + 1, kind: "tidy" });
}
