// Decides whether an instance may receive traffic. Shared by deployments and the ingress.
import type { Instance, RunSpec } from "../../model.ts";
import { containerHasHealthCheck, hasReadinessChecks } from "../run-spec.ts";

/**
 * True if the instance is running and passes all health and readiness checks of `spec`, the version that it was
 * launched with.
 */
export function isServing(spec: RunSpec, { condition, tasks }: Instance): boolean {
  if (condition !== "Running") return false;
  const needsReadiness = hasReadinessChecks(spec);
  return Object.entries(tasks).every(
    ([container, { health, isReady, hasImageCheck = false }]) =>
      (!needsReadiness || isReady === true) &&
      (!(hasImageCheck || containerHasHealthCheck(spec, container)) || health?.isHealthy === true),
  );
}
