// The result type of `decide`, and its constructors.
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { Command, Rejection } from "../commands.ts";
import type { Effect } from "../effects.ts";
import type { Event } from "../events.ts";

export type Decision = Accepted | { readonly kind: "rejected"; readonly rejection: Rejection };

export interface Accepted {
  readonly kind: "accepted";
  /** Empty if the state does not change. */
  readonly events: readonly Event[];
  readonly reply: Reply | null;
  /**
   * Responses that are not logged (reconciliation, messages, repeated updates). They reflect the state at decision
   * time, so they are delivered only after all earlier events are committed, and after the effects of `events`.
   */
  readonly effects: readonly Effect[];
  /**
   * A follow-up command for work that does not fit in one entry. It is decided before any other command, and the client
   * gets its response after the last follow-up.
   */
  readonly next?: Command;
}

export type Reply =
  | { readonly kind: "subscribed"; readonly frameworkId: FrameworkId }
  | { readonly kind: "registered"; readonly agentId: AgentId }
  | { readonly kind: "store-changed"; readonly revision: number }
  | { readonly kind: "store-change-canceled" };

export function accepted(events: readonly Event[], reply: Reply | null = null): Accepted {
  return { kind: "accepted", events, reply, effects: [] };
}

/** Accepts a bounded part of the command's work and leaves the rest to `next`. */
export function partiallyAccepted(
  events: readonly Event[],
  next: Command,
  effects: readonly Effect[] = [],
): Accepted {
  return { kind: "accepted", events, reply: null, effects, next };
}

/** Accepts the command without events or effects, as Mesos responds 202 and drops the call. */
export function dropped(): Accepted {
  return accepted([]);
}

export function responded(effects: readonly Effect[]): Accepted {
  return { kind: "accepted", events: [], reply: null, effects };
}

export function rejected(code: Rejection["code"], message: string): Decision {
  return { kind: "rejected", rejection: { code, message } };
}
