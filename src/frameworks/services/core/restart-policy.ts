// The labels that limit how often the instances of a run spec are restarted.
import { readLabel } from "../../../contract/labels.ts";
import type { Instance, RunSpec } from "../model.ts";

export const RESTART_LABELS = {
  condition: "TEPUI_RESTART",
  attemptsMax: "TEPUI_RESTART_ATTEMPTS",
  windowSeconds: "TEPUI_RESTART_WINDOW_SECONDS",
  concurrency: "TEPUI_CONCURRENCY",
} as const;

export interface RestartPolicy {
  readonly condition: "any" | "on-failure" | "none";
  /** The restarts of one instance within the window. Infinite without a limit, like the following fields. */
  readonly attemptsMax: number;
  readonly windowMs: number;
  /** How many instances may run at a time. */
  readonly concurrency: number;
}

/** Undefined if all instances run at once and are always restarted. */
export function restartPolicyOf(spec: RunSpec | undefined): RestartPolicy | undefined {
  const labels = spec?.definition.labels ?? {};
  if (Object.values(RESTART_LABELS).every((label) => labels[label] === undefined)) return undefined;
  return {
    condition: readLabel(labels, RESTART_LABELS.condition) ?? "any",
    attemptsMax: readLabel(labels, RESTART_LABELS.attemptsMax) || Infinity,
    windowMs: (readLabel(labels, RESTART_LABELS.windowSeconds) || Infinity) * 1_000,
    concurrency: readLabel(labels, RESTART_LABELS.concurrency) || Infinity,
  };
}

/** Such an instance is not replaced even if its agent leaves or is unreachable. */
export function runsAtMostOnce(spec: RunSpec | undefined): boolean {
  return restartPolicyOf(spec)?.condition === "none";
}

export function hasEnded({ outcome }: Instance): boolean {
  return outcome === "complete" || outcome === "failed";
}

/** True if an additional instance would repeat work, or exceed the concurrency. */
export function isJob(spec: RunSpec): boolean {
  return runsAtMostOnce(spec) || (restartPolicyOf(spec)?.concurrency ?? Infinity) < Infinity;
}
