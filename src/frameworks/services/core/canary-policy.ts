// The labels that make an update start canaries and pause, and the services that cannot have canaries.

import type { RunSpec } from "../model.ts";
import { isJob } from "./restart-policy.ts";
import { instanceCountOf, isOnEveryAgent, isResident, ownsData } from "./run-spec.ts";
import { CANARY_LABEL, PROMOTE_AFTER_LABEL } from "./settings/labels.ts";
import { settingsOf } from "./settings/settings.ts";

export function requestedCanariesOf(spec: RunSpec): number {
  return settingsOf(spec).rollout.canaries;
}

export function canaryCountOf(spec: RunSpec): number {
  return Math.min(requestedCanariesOf(spec), instanceCountOf(spec));
}

/** Undefined if only a user promotes the canaries. */
export function promoteAfterSecondsOf(spec: RunSpec): number | undefined {
  return settingsOf(spec).rollout.promoteAfterSeconds;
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
