// Why an admission check refuses, and the message for it.
import { agentName } from "../../kernel/agents/name.ts";
import { PLACEMENT_LABEL } from "../../kernel/declarations/placement.ts";
import type { AgentId, RoleName } from "../../kernel/ids.ts";
import type { Refusal } from "../../placement/refusal.ts";
import { amountText, RAISE_LIMIT, refusalText, remedyOf, unmetText } from "../../placement/refusal-text.ts";
import type { Agent } from "../model.ts";
import { REFUSALS_LISTED_MAX } from "../named-volumes/limits.ts";
import { hasPort } from "./tasks.ts";

export type AdmissionRefusal =
  Refusal | { readonly kind: "held" | "invalid-label" | "too-complex" | "volume-peer" };

/** Amounts are in thousandths. */
export interface QuotaRefusal {
  readonly kind: "limit" | "borrowing";
  readonly role: RoleName;
  readonly name: string;
  readonly needed: number;
  readonly available: number;
}

export function quotaMessage({ kind, role, name, needed, available }: QuotaRefusal): string {
  const cause = kind === "limit" ? `the quota of role ${role} leaves` : "the guarantees of other roles leave";
  return `The tasks need ${amountText(name, needed)}, and ${cause} ${amountText(name, available)}`;
}

export function quotaRemedy({ kind }: QuotaRefusal): string {
  return `request less, or ${kind === "limit" ? RAISE_LIMIT : "add an agent"}`;
}

export function refusalMessage({ id, spec }: Agent, refusal: AdmissionRefusal | null): string | null {
  if (refusal === null) return null;
  const agent = `Agent ${agentName(spec)}`;
  const noRoom = `${agent} has no room for the tasks:`;
  const site = { agentId: id, hostname: agentName(spec) };
  switch (refusal.kind) {
    case "resource":
      return `${noRoom} they need ${amountText(refusal.name, refusal.needed)}, and it has ${amountText(refusal.name, refusal.available)} free`;
    case "port":
      return hasPort(spec.resources, refusal.port)
        ? `${noRoom} host port ${refusal.port} belongs to another task or role`
        : `${noRoom} it does not offer host port ${refusal.port}`;
    case "held":
      return `${noRoom} its resources are held for waiting work, which \`tepui queue\` lists`;
    case "other-agent":
      return `The tasks may not run on agent ${agentName(spec)}: one is tied to another machine, for example by a bind mount or a persistent volume`;
    case "constraint":
      return `The tasks may not run on agent ${agentName(spec)}: the constraint ${unmetText(refusal)} is not met; ${remedyOf({ refusal, site, isPermanent: true })}`;
    case "volume-peer":
      return `${agent} has the volume of another replica, and they must be apart`;
    case "invalid-label":
      return `A task's label ${PLACEMENT_LABEL} is invalid`;
    case "too-complex":
      return "The tasks' constraints take too long to evaluate (VOLUME_PLACEMENT_WORK_MAX)";
    default:
      return `${agent} is ${refusalText(refusal)}; ${remedyOf({ refusal, site, isPermanent: false })}`;
  }
}

/** The reasons of the agents that have failed their own part of the check. */
export type Refusals = ReadonlyMap<AgentId, string>;

/** Undefined if there is no reason. @param other why the masters have ruled out a further agent */
export function listRefusals(refusals: Refusals, other: string | null | undefined): string | undefined {
  const reasons = new Set([...refusals.values()].slice(0, REFUSALS_LISTED_MAX));
  return [...reasons, ...(other ? [other] : [])].join(". ") || undefined;
}
