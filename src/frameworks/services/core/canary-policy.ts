// The labels that make an update start canaries and pause, and the services that cannot have canaries.
import { readLabel } from "../../../contract/labels.ts";
import type { RunSpec } from "../model.ts";
import { isJob } from "./restart-policy.ts";
import { instanceCountOf, isOnEveryAgent, isResident, labelsOf, ownsData } from "./run-spec.ts";

export const CANARY_LABEL = "TEPUI_CANARY";
export const PROMOTE_AFTER_LABEL = "TEPUI_PROMOTE_AFTER_SECONDS";

export function requestedCanariesOf(spec: RunSpec): number {
  return readLabel(labelsOf(spec), CANARY_LABEL) ?? 0;
}

export function canaryCountOf(spec: RunSpec): number {
  return Math.min(requestedCanariesOf(spec), instanceCountOf(spec));
}

/** Undefined if only a user promotes the canaries. */
export function promoteAfterSecondsOf(spec: RunSpec): number | undefined {
  return readLabel(labelsOf(spec), PROMOTE_AFTER_LABEL) || undefined;
}

/** Why this version cannot run beside another one. Completes "the service". */
export function canaryObstacleOf(spec: RunSpec): string | undefined {
  if (isResident(spec)) return "has persistent volumes, and a canary would start with empty ones";
  if (ownsData(spec))
    return "writes to a volume, and a canary would be another writer. If two versions can share the volume, first set TEPUI_SHARED_VOLUMES=true and a maximumOverCapacity above 0";
  if (isOnEveryAgent(spec)) return "runs on every agent, so no agent is left for a canary";
  return isJob(spec)
    ? "has TEPUI_RESTART=none or TEPUI_CONCURRENCY, which allow no extra instance"
    : undefined;
}

export function withoutCanaryLabels(labels: Readonly<Record<string, string>>): Record<string, string> {
  const { [CANARY_LABEL]: _count, [PROMOTE_AFTER_LABEL]: _seconds, ...others } = labels;
  return others;
}
