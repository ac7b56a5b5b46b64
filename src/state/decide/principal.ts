// Records the requesting principal in a command's events.
import { PRINCIPAL_SINCE } from "../format.ts";
import type { ClusterState } from "../model.ts";
import type { Decision } from "./decision.ts";

/** @param askedBy the requesting principal; undefined for internal commands and anonymous clients */
export function withPrincipal(
  { format }: ClusterState,
  askedBy: string | undefined,
  decision: Decision,
): Decision {
  if (askedBy === undefined || format < PRINCIPAL_SINCE || decision.kind === "rejected") return decision;
  const { events, next } = decision;
  return {
    ...decision,
    events: events.map((event) => ({ ...event, askedBy })),
    ...(next === undefined ? {} : { next: { ...next, askedBy } }),
  };
}
