// Why work waits. `tepui why`, `tepui queue`, dry runs, the problems and the web UI all print this type, which
// src/explain/queue/explainer.ts finds. Amounts are in CPUs and MB, because users read it as JSON.
import { shownName } from "../kernel/agents/name.ts";
import type { Refusal } from "./refusal.ts";
import { type Explanation, sentenceOf, timeText } from "./refusal-text.ts";

export type WaitReason = ReasonFacts &
  Explanation & {
    /** The cause and the remedy in one sentence. */
    readonly text: string;
    /** The work would not start even if all other tasks ended. */
    readonly isPermanent: boolean;
    /** What else stands in the way, without deciding. */
    readonly details: readonly string[];
    /** The deciding reason has this one in its sentence or its details. Only JSON lists it separately. */
    readonly isSecondary?: true;
  };

export type ReasonFacts =
  | { readonly kind: "quota"; readonly resource: string; readonly needed: number; readonly quota: QuotaBound }
  | { readonly kind: "constraint"; readonly constraint: string }
  /** The image is not built for `architecture`, which is that of the agent. */
  | { readonly kind: "architecture"; readonly image: string; readonly architecture: string }
  | { readonly kind: "network"; readonly network: string }
  | { readonly kind: "port"; readonly port: number | null; readonly isInUse: boolean }
  | {
      readonly kind: "insufficient-resources";
      readonly resource: string;
      readonly needed: number;
      /** The largest amount on one eligible agent: its capacity if `isTooLarge`, otherwise its free amount. */
      readonly available: number;
      readonly isTooLarge: boolean;
    }
  /** The eligible agents could run only `fitting` of the gang's tasks, even if they were empty. */
  | {
      readonly kind: "gang-too-large";
      readonly size: number;
      readonly fitting: number;
      /** A named volume keeps the gang on one agent. */
      readonly isOnOneAgent: boolean;
    }
  /** The gang alone exceeds a quota limit. */
  | {
      readonly kind: "gang-over-limit";
      readonly resource: string;
      readonly needed: number;
      readonly quota: QuotaBound;
    }
  /** No suitable agent offers enough of this revocable resource. */
  | { readonly kind: "revocable"; readonly resource: string; readonly needed: number }
  | { readonly kind: "named-volume"; readonly reason: string }
  | {
      readonly kind: "agent-excluded";
      readonly host: string;
      readonly reason: string;
      readonly refusal: Refusal["kind"];
    }
  | { readonly kind: "agent-unreachable"; readonly agent: AbsentAgent; readonly taskIds: readonly string[] }
  /** What is held for the waiting tasks, or what goes before them. */
  | { readonly kind: "queue"; readonly reason: string; readonly message: string }
  /** What the master does for the waiting tasks, or why it preempts nothing. */
  | { readonly kind: "preemption"; readonly verdict: string; readonly message: string }
  /** Free resources are held for the role for which they were freed. */
  | { readonly kind: "held"; readonly host: string; readonly role: string; readonly resources: string }
  /** It would fit but for what is held for a long-running task. The name is null if the user may not view that. */
  | { readonly kind: "held-for-restart"; readonly name: string | null; readonly until: number }
  /** What a pool does for the waiting tasks, or why it adds no machine. */
  | {
      readonly kind: "pool";
      readonly pool: string;
      readonly status: "growing" | "can-grow" | "stalled" | "at-maximum" | "unsuitable";
      readonly message: string;
    }
  | { readonly kind: "no-agents" | "waiting-for-offer" };

type QuotaBound =
  | {
      readonly kind: "limit";
      readonly role: string;
      readonly limit: number;
      readonly consumed: number;
      /** Set if the limit is the namespace's share of the cluster, in percent. */
      readonly share?: number;
    }
  | { readonly kind: "guarantee"; readonly roles: readonly string[] };

export interface AbsentAgent {
  readonly id: string;
  readonly host: string;
  readonly agentName?: string;
  readonly state: "disconnected" | "unreachable" | "removed";
  readonly since: number | null;
}

/** The deciding reason, and then the secondary ones. */
export type WaitReasons = readonly [WaitReason, ...WaitReason[]];

export function waitReason(
  facts: ReasonFacts,
  { cause, remedy }: Explanation,
  isPermanent = false,
): WaitReason {
  return { ...facts, cause, remedy, text: sentenceOf({ cause, remedy }), isPermanent, details: [] };
}

export function withDetail([first, ...others]: WaitReasons, detail: WaitReason): WaitReasons {
  return [
    { ...first, details: [...first.details, detail.text] },
    ...others,
    { ...detail, isSecondary: true },
  ];
}

/** What the master already does for the work replaces the advice to the user. */
export function withRemedy([first, ...others]: WaitReasons, action: WaitReason): WaitReasons {
  const text = sentenceOf({ cause: first.cause, remedy: action.text });
  return [{ ...first, remedy: action.text, text }, ...others, { ...action, isSecondary: true }];
}

export function absenceText(agent: AbsentAgent): string {
  const { id, state, since } = agent;
  const status = since === null ? `is ${state}` : `has been ${state} since ${timeText(since)}`;
  return `agent ${shownName(agent)} (${id.split("-").at(-1)}) ${status}`;
}
