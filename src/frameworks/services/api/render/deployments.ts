// Renders running deployments.

import type { PathId } from "../../../shared/definitions/types.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import type { Deployment, DeploymentAction, ServicesState } from "../../model.ts";
import { instancesOf } from "./specs.ts";

export function renderDeployment(state: ServicesState, deployment: Deployment) {
  const { id, version, steps, step } = deployment;
  const actions = steps.flat();
  const held = Object.entries(deployment.held ?? {}).flatMap(([specId, hold]) =>
    state.desired.specs.has(specId) ? { id: specId, ...hold } : [],
  );
  return {
    id,
    steps: renderSteps(steps),
    version,
    affectedApps: idsOf(actions.filter((action) => !isPodAction(action))),
    affectedPods: idsOf(actions.filter(isPodAction)),
    currentActions: (steps[step] ?? []).map((action) => ({
      ...renderAction(action),
      readinessCheckResults: readinessOf(state, action.specId),
    })),
    currentStep: step + 1,
    totalSteps: steps.length,
    ...(held.length > 0 && { held }),
    ...(deployment.pausedAt !== undefined && { isPaused: true }),
    ...(deployment.stoppingAt !== undefined && { isStopping: true }),
  };
}

export function renderSteps(steps: Deployment["steps"]) {
  return steps.map((actions) => ({ actions: actions.map(renderAction) }));
}

/** Returns the ids of the deployments that affect each run spec. */
export function deploymentsBySpec({ deployments }: ServicesState): ReadonlyMap<PathId, readonly string[]> {
  const bySpec = new Map<PathId, string[]>();
  for (const { id, steps } of deployments.values()) {
    for (const specId of idsOf(steps.flat())) bySpec.set(specId, [...(bySpec.get(specId) ?? []), id]);
  }
  return bySpec;
}

/** Returns the readiness check results of the run spec's started tasks. */
export function readinessOf(state: ServicesState, specId: PathId): readonly object[] {
  const spec = state.desired.specs.get(specId);
  const [check] = spec === undefined ? [] : settingsOf(spec).readinessChecks;
  if (check === undefined) return [];
  return instancesOf(state, specId).flatMap(({ tasks }) =>
    Object.values(tasks).flatMap(({ id, isReady, startedAt }) =>
      isReady === undefined || startedAt === undefined
        ? []
        : { name: check.name ?? "readinessCheck", taskId: id, ready: isReady },
    ),
  );
}

function renderAction(
  action: DeploymentAction,
): Pick<DeploymentAction, "action"> & { app?: PathId; pod?: PathId } {
  return { action: action.action, [isPodAction(action) ? "pod" : "app"]: action.specId };
}

function isPodAction({ action }: DeploymentAction): boolean {
  return action.endsWith("Pod");
}

function idsOf(actions: readonly DeploymentAction[]): readonly PathId[] {
  return [...new Set(actions.map(({ specId }) => specId))];
}
