// When work may use held resources although it may delay the holder. Each exception ends by itself, so the holder starts.
import type { Millis } from "../../../kernel/ids.ts";
import { endsWithin } from "../../../placement/feasible.ts";
import type { ClusterState } from "../../model.ts";
import { BLOCKING_USERS_MAX, HOLD_SLACK_MS, IDLE_HOLD_MS_MAX, TIME_LIMIT_HORIZON_MS } from "../limits.ts";
import type { QueueHold } from "../queue-model.ts";
import type { QueueOrder } from "../shares/queue-order.ts";
import { userKey, userOf } from "../shares/recent-usage.ts";
import type { Waiting } from "../shares/waiting.ts";

/** Each user can make a hold idle only once, so no stream of tasks without a time limit starves the holder. */
export function passesIdleHold(
  state: ClusterState,
  { framework, demand }: Waiting,
  { isIdle, blockingUsers = [] }: QueueHold,
): boolean {
  if (isIdle !== true) return false;
  if (endsWithin(demand, TIME_LIMIT_HORIZON_MS)) return true;
  const user = userKey(userOf(state, framework, demand.role, demand.owner));
  return blockingUsers.length < BLOCKING_USERS_MAX && !blockingUsers.includes(user);
}

/** The slack follows Talby and Feitelson, "Supporting priorities and improving utilization of the IBM SP scheduler" (1999). */
export function delaysTolerably(order: QueueOrder, waiting: Waiting, hold: QueueHold, now: Millis): boolean {
  if (hold.isOpenEnded && endsWithin(waiting.demand, IDLE_HOLD_MS_MAX)) return true;
  if (hold.isGuaranteed || !order.ranks(hold)) return false;
  return endsWithin(waiting.demand, hold.stalledAt + HOLD_SLACK_MS - now) && order.mayDelay(waiting, hold);
}
