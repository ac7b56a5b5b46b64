// The reasons of the agents that have failed their own part of an admission check.
import type { AgentId } from "../../kernel/ids.ts";
import { REFUSALS_LISTED_MAX } from "../named-volumes/limits.ts";

export type Refusals = ReadonlyMap<AgentId, string>;

/** Undefined if there is no reason. @param other why the masters have ruled out a further agent */
export function listRefusals(refusals: Refusals, other: string | null | undefined): string | undefined {
  const reasons = new Set([...refusals.values()].slice(0, REFUSALS_LISTED_MAX));
  return [...reasons, ...(other ? [other] : [])].join(". ") || undefined;
}
