// The audit log of recent operator actions. Side effects of an action, such as rescinded offers, are not recorded.
import { EVENT_KINDS } from "../event-kinds/index.ts";
import type { Event } from "../events.ts";
import { ORDER_SUBJECTS_MAX, ORDERS_KEPT_MAX } from "../limits.ts";
import type { ClusterState, Order } from "../model.ts";

/** Returns undefined if the event is not an operator action. */
export function orderedAbout(event: Event): readonly string[] | undefined {
  const subjectsOf = EVENT_KINDS[event.kind].subjects as
    | ((event: Event) => readonly string[] | undefined)
    | undefined;
  return subjectsOf?.(event);
}

export function noteOrder(state: ClusterState, event: Event, by: string): void {
  const { kind } = event;
  const requests = event.kind === "StoreChanged" ? (event.onBehalfOf ?? []) : [];
  for (const { principal, action, about } of requests)
    append(state, {
      at: state.wall,
      by: principal,
      kind,
      about: about.slice(0, ORDER_SUBJECTS_MAX),
      action,
      via: by,
    });
  const about = orderedAbout(event)?.slice(0, ORDER_SUBJECTS_MAX);
  if (about !== undefined) append(state, { at: state.wall, by, kind, about });
}

function append(state: ClusterState, order: Order): void {
  state.orders.push(order);
  if (state.orders.length > ORDERS_KEPT_MAX) state.orders.shift();
}
