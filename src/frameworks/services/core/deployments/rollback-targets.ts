// Chooses what a rollback restores. It restores what runs. How many instances run, and how to roll a version out, stay as they are.

import { splitRolloutLabels } from "../../../../contract/labels.ts";
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { hasSameVolumes } from "../../definitions/validation/volume-changes.ts";
import type { CancelOptions } from "../../interfaces.ts";
import type { Deployment, RunSpec, ServicesState } from "../../model.ts";
import { canaryObstacleOf, withoutCanaryLabels } from "../canary-policy.ts";
import { isJob } from "../restart-policy.ts";
import {
  configVersionOf,
  instanceCountOf,
  isOnEveryAgent,
  isSameConfig,
  labelsOf,
  ownsData,
  versionOf,
  withInstanceCount,
} from "../run-spec.ts";
import { rollbackTarget } from "../state/healthy-versions.ts";
import { ownHistoryOf } from "../state/own-history.ts";
import { dependentsOf } from "./plan.ts";

type History = Pick<ServicesState["versions"], "get">;
type State = { readonly versions: History } & Pick<ServicesState, "desired">;
/** Undefined deletes the run spec. */
type Targets = Map<PathId, RunSpec | undefined>;

/**
 * The newest healthy version that runs something other than `current`, and that is not rejected. Without a record of
 * health, as in the history of an older release, any version counts.
 * @param isRestartUndone an older version that runs the same counts too
 */
export function previousVersion(
  versions: History,
  current: RunSpec,
  isRestartUndone = false,
): RunSpec | undefined {
  const stored = versions.get(current.definition.id)?.get(versionOf(current)) ?? current;
  const older = ownHistoryOf(versions, current)
    .filter((each) => each.kind === current.kind && configVersionOf(each) < configVersionOf(current))
    .reverse();
  const healthy = older.filter(({ wasHealthy }) => wasHealthy);
  return (healthy.length > 0 ? healthy : older).find(
    (each) =>
      (isRestartUndone || !runsSame(each, stored)) &&
      !isRejected(versions, each) &&
      hasSameVolumes(each, current),
  );
}

/** Takes stored versions, because only those have current digests. */
export function runsSame(a: RunSpec, b: RunSpec): boolean {
  return (
    isSameConfig(a, b) &&
    hasSamePins(a.imagePolicy?.digests, b.imagePolicy?.digests) &&
    hasSamePins(a.secretVersions, b.secretVersions)
  );
}

/** A version without pins may run anything. */
function hasSamePins(a: object | undefined, b: object | undefined): boolean {
  return a === undefined || b === undefined || isDeepEqual(a, b);
}

/** Whether the version, or a later one that runs the same, was rolled back or kept crashing. */
export function isRejected(versions: History, spec: RunSpec): boolean {
  const isAgainst = (each: RunSpec) =>
    (each.isRolledBack === true && versionOf(each) >= versionOf(spec)) ||
    (each.keptCrashing === true && configVersionOf(each) >= configVersionOf(spec));
  const history = [...(versions.get(spec.definition.id)?.values() ?? [])];
  return history.some((each) => isAgainst(each) && runsSame(each, spec));
}

/** What `target` runs, with the rollout labels of `current` and the count of `scaled`, as far as they suit it. */
export function restored(target: RunSpec, current: RunSpec, scaled = current): RunSpec {
  return withRolloutOf(current, withScaleOf(scaled, target));
}

/**
 * Returns the version whose instance count a rollback uses. It undoes a count that the update itself set, but
 * keeps a later scaling.
 */
export function scaledVersionOf(previous: RunSpec, current: RunSpec): RunSpec {
  return configVersionOf(previous) === configVersionOf(current) ? current : previous;
}

export function withScaleOf(scaled: RunSpec, target: RunSpec): RunSpec {
  if (!suitsCountOf(scaled, target)) return target;
  const { autoscaling: _, ...others } = target.definition;
  const { autoscaling } = scaled.definition;
  const definition = { ...others, ...(autoscaling && { autoscaling }) };
  return withInstanceCount({ ...target, definition } as RunSpec, instanceCountOf(scaled));
}

/**
 * Whether `target` may take the count of `scaled`. It may not if that adds writers to a volume, or if only
 * one of them is a job or runs on every agent, where a count means something else.
 */
function suitsCountOf(scaled: RunSpec, target: RunSpec): boolean {
  const addsWriters = ownsData(target) && !ownsData(scaled) && instanceCountOf(scaled) > 0;
  return !addsWriters && isOnEveryAgent(target) === isOnEveryAgent(scaled) && isJob(target) === isJob(scaled);
}

function withRolloutOf<Spec extends RunSpec>(current: RunSpec, target: Spec): Spec {
  const [[wanted], [own, others]] = [
    splitRolloutLabels(labelsOf(current)),
    splitRolloutLabels(labelsOf(target)),
  ];
  const rollout = canaryObstacleOf(target) === undefined ? wanted : withoutCanaryLabels(wanted);
  if (isDeepEqual(rollout, own)) return target;
  return { ...target, definition: { ...target.definition, labels: { ...others, ...rollout } } };
}

/** Whether the deployment creates the run spec or replaces its instances. */
export function updates({ before, steps }: Deployment, id: PathId): boolean {
  const isRestarted = steps
    .flat()
    .some(({ action, specId }) => specId === id && action.startsWith("Restart"));
  return isRestarted || (before.has(id) && before.get(id) === undefined);
}

/**
 * A forced cancellation still rolls back the services with canaries or a release step. Otherwise canaries
 * would count as promoted, and a version would start without its release step.
 */
export function rolledBackByStop({ canaries, releases }: Deployment): readonly PathId[] {
  return Object.keys({ ...canaries, ...releases });
}

/**
 * What the rollback of a deployment restores. The targets keep their versions, so that their instances keep running.
 * @returns nothing for a single run spec that has no older version
 */
export function rollbackTargets(
  state: State,
  deployment: Deployment,
  { force, specId, keepsFinished }: CancelOptions,
): Targets {
  const { before, steps, step } = deployment;
  if (force) return targetsOf(state, deployment, rolledBackByStop(deployment), false);
  const idsFrom = (first: number) =>
    steps.slice(first).flatMap((actions) => actions.map((each) => each.specId));
  if (keepsFinished === true) return targetsOf(state, deployment, idsFrom(step), false);
  if (specId === undefined) return targetsOf(state, deployment, [...before.keys()], false);
  const later = new Set(idsFrom(step + 1));
  const dependents = dependentsOf([specId], [...later], state.desired).filter((id) =>
    updates(deployment, id),
  );
  const targets = targetsOf(state, deployment, [specId, ...dependents], true);
  return targets.has(specId) ? targets : new Map();
}

/** @param isByService as in Marathon, the rollback of a whole deployment also undoes a scaling and an earlier rollback */
export function targetsOf(
  { versions }: State,
  { before, after, canaries }: Pick<Deployment, "before" | "after" | "canaries">,
  ids: readonly PathId[],
  isByService: boolean,
): Targets {
  const targets: Targets = new Map();
  for (const id of ids.filter((each) => before.has(each))) {
    const [previous, current] = [before.get(id), after.get(id)];
    if (previous === undefined || current === undefined) {
      targets.set(id, previous && rollbackTarget(versions, previous));
      continue;
    }
    // Canaries return to their stable version, whether or not it was healthy.
    const stable = versions.get(id)?.get(canaries?.[id]?.stableVersion ?? "");
    const target = stable ?? rollbackTarget(versions, previous);
    const isUseless = configVersionOf(target) === configVersionOf(current) || isRejected(versions, target);
    const chosen = isByService && !stable && isUseless ? previousVersion(versions, current, true) : target;
    if (chosen === undefined) continue;
    const newest = configVersionOf(chosen) === configVersionOf(previous) ? previous : chosen;
    targets.set(
      id,
      restored(newest, current, isByService || stable ? scaledVersionOf(previous, current) : newest),
    );
  }
  return targets;
}
