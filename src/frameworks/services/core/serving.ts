// The one rule for whether an instance may receive traffic. Deployments and the ingress both use it.
import type { Instance, RunSpec } from "../model.ts";
import { hasReadinessChecks, isChecked } from "./spec.ts";

/** The instance runs and has passed all health and readiness checks of `spec`, the version that it was launched with. */
export function isServing(spec: RunSpec, { condition, tasks }: Instance): boolean {
  if (condition !== "Running") return false;
  const needsReadiness = hasReadinessChecks(spec);
  return Object.entries(tasks).every(
    ([container, { health, isReady }]) =>
      (!needsReadiness || isReady === true) && (!isChecked(spec, container) || health?.isHealthy === true),
  );
}
