// The labels that limit how often the instances of a run spec are restarted.
import type { Instance, RunSpec } from "../model.ts";

export const RESTART_LABELS = {
  condition: "TEPUI_RESTART",
  attemptsMax: "TEPUI_RESTART_ATTEMPTS",
  windowSeconds: "TEPUI_RESTART_WINDOW_SECONDS",
  concurrency: "TEPUI_CONCURRENCY",
} as const;

export const RESTART_CONDITIONS = ["any", "on-failure", "none"] as const;

export interface RestartPolicy {
  readonly condition: (typeof RESTART_CONDITIONS)[number];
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
  const condition = labels[RESTART_LABELS.condition]?.trim().toLowerCase();
  const limit = (label: string) => (Number(labels[label]) > 0 ? Number(labels[label]) : Infinity);
  return {
    condition: RESTART_CONDITIONS.find((each) => each === condition) ?? "any",
    attemptsMax: limit(RESTART_LABELS.attemptsMax),
    windowMs: limit(RESTART_LABELS.windowSeconds) * 1_000,
    concurrency: limit(RESTART_LABELS.concurrency),
  };
}

/** Such an instance is not replaced even if its agent leaves or is unreachable. */
export function runsAtMostOnce(spec: RunSpec | undefined): boolean {
  return restartPolicyOf(spec)?.condition === "none";
}

export function hasEnded({ outcome }: Instance): boolean {
  return outcome === "complete" || outcome === "failed";
}
