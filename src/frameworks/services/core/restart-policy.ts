// The policy that limits how often the instances of a run spec are restarted.

import type { Instance, RunSpec } from "../model.ts";
import type { RestartPolicy } from "./settings/labels.ts";
import { settingsOf } from "./settings/settings.ts";

/** Undefined if all instances run at once and are always restarted. */
export function restartPolicyOf(spec: RunSpec | undefined): RestartPolicy | undefined {
  return spec && settingsOf(spec).restart;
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
