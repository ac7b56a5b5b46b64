// Raises the log format during a rolling upgrade, once the last old master is gone. Until then, commands whose events
// an old master cannot read are rejected.

import { EVENT_KINDS } from "../event-kinds/index.ts";
import { FORMAT_VERSION } from "../format.ts";
import type { ClusterState } from "../model.ts";
import { recordsOnUpgrade } from "../upgrade/records.ts";
import { accepted, type Decision, rejected } from "./decision.ts";

/**
 * @param format the newest format that all masters can read. The format is never lowered, so an older master cannot
 * rejoin.
 */
export function decideRaiseFormat(state: ClusterState, format: number): Decision {
  const next = Math.min(format, FORMAT_VERSION);
  return accepted(
    next > state.format ? [{ kind: "FormatRaised", format: next }, ...recordsOnUpgrade(state, next)] : [],
  );
}

/** Rejects a decision with events that are newer than the active format. */
export function enforceFormat({ format }: ClusterState, decision: Decision): Decision {
  if (format === FORMAT_VERSION || decision.kind === "rejected") return decision;
  let readable = format;
  for (const event of decision.events) {
    if (event.kind === "FormatRaised") readable = event.format;
    if (EVENT_KINDS[event.kind].since > readable) return mastersTooOld();
  }
  return decision;
}

export function mastersTooOld(): Decision {
  return rejected("masters-too-old", TOO_OLD);
}

const TOO_OLD = "The cluster has a master of an older version: upgrade all masters first";
