// Renders running deployments.
import type { PathId } from "../../definitions/types.ts";
import type { Deployment, DeploymentAction, ServicesState } from "../../model.ts";
import { instancesOf } from "./specs.ts";

export function shownDeployment(state: ServicesState, deployment: Deployment): object {
  const { id, version, steps, step } = deployment;
  const actions = steps.flat();
  return {
    id,
    steps: shownSteps(steps),
    version,
    affectedApps: idsOf(actions.filter((action) => !isOfPod(action))),
    affectedPods: idsOf(actions.filter(isOfPod)),
    currentActions: (steps[step] ?? []).map((action) => ({
      ...shownAction(action),
      readinessCheckResults: readinessOf(state, action.specId),
    })),
    currentStep: step + 1,
    totalSteps: steps.length,
  };
}

export function shownSteps(steps: Deployment["steps"]): readonly object[] {
  return steps.map((actions) => ({ actions: actions.map(shownAction) }));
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
  const spec = state.wanted.specs.get(specId);
  const [check] = spec?.kind === "app" ? (spec.definition.readinessChecks ?? []) : [];
  if (check === undefined) return [];
  return instancesOf(state, specId).flatMap(({ tasks }) =>
    Object.values(tasks).flatMap(({ id, isReady, startedAt }) =>
      isReady === undefined || startedAt === undefined
        ? []
        : { name: check.name ?? "readinessCheck", taskId: id, ready: isReady },
    ),
  );
}

function shownAction(action: DeploymentAction): object {
  return { action: action.action, [isOfPod(action) ? "pod" : "app"]: action.specId };
}

function isOfPod({ action }: DeploymentAction): boolean {
  return action.endsWith("Pod");
}

function idsOf(actions: readonly DeploymentAction[]): readonly PathId[] {
  return [...new Set(actions.map(({ specId }) => specId))];
}
