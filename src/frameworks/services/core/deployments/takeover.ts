// What a change does to the deployments that are running: which of them lock it out, and which of their work it takes over.

import type { PathId } from "../../../shared/definitions/types.ts";
import type { ChangeOptions, DeploymentConflict } from "../../interfaces.ts";
import type { Canaries, Deployment, DeploymentRecord, DesiredState, RunSpec } from "../../model.ts";
import { requestedCanariesOf } from "../canary-policy.ts";
import type { Core } from "../core.ts";
import { lastHealthyVersion } from "../instances/repairs.ts";
import { configVersionOf, instanceCountOf, isSameAutoscaling, isSameConfig, versionOf } from "../run-spec.ts";
import { CANARY_LABEL } from "../settings/labels.ts";
import { amendVersion } from "../state/amend-version.ts";
import { ServicePorts } from "../state/service-ports.ts";
import { canariesOf } from "./canaries.ts";
import {
  abortDeployment,
  deploymentFor,
  isAwaited,
  isServed,
  isWaiting,
  leaveDeployment,
  recordOutcomes,
  remainingWorkOf,
} from "./deployments.ts";
import { failuresOf } from "./outcomes.ts";
import { dependentsOf, type UnfinishedActions } from "./plan.ts";
import { scaledVersionOf, updates, withScaleOf } from "./rollback-targets.ts";

export type Specs = Map<PathId, RunSpec | undefined>;

/** A deletion is never blocked by a running deployment. */
export function conflictOf(
  core: Core,
  specs: Specs,
  restarted: ReadonlySet<PathId>,
  options: ChangeOptions,
): DeploymentConflict | undefined {
  const locking = new Set<string>();
  const failing = new Map<Deployment, boolean>();
  const isFailing = (deployment: Deployment): boolean =>
    failing.getOrInsertComputed(deployment, () => failuresOf(core.state, deployment).size > 0);
  for (const [id, spec] of specs) {
    const deployment = deploymentFor(core, id);
    const old = core.state.specs.get(id);
    if (spec === undefined || deployment === undefined) continue;
    const isSame = old !== undefined && isSameConfig(old, new ServicePorts().assign(spec, old));
    const hasCanaries = canariesOf(core, id) !== undefined;
    // Canaries may wait for days, so the services that wait with them can be scaled.
    const isBehindCanaries = isWaiting(core, id) && Object.keys(deployment.canaries ?? {}).length > 0;
    const refusal =
      (hasCanaries &&
        requestedCanariesOf(spec) === 0 &&
        `has canaries, and removing ${CANARY_LABEL} would promote them`) ||
      (isBehindCanaries &&
        restarted.has(id) &&
        !options.pull &&
        "cannot be restarted while its update waits for a promotion");
    if (isSame && refusal) {
      const reason = `${id} ${refusal}; first run tepui service promote or tepui service rollback`;
      return { kind: "locked", deploymentIds: [deployment.id], reason };
    }
    const isFinished = (!isAwaited(core, id) && !isWaiting(core, id)) || isServed(core, id);
    // A new definition may replace a failing deployment without force, because it may be the fix.
    const isFixed = !isSame && options.isScoped === true && isFailing(deployment);
    const isFree =
      isFixed ||
      (isFinished && isDivisible(deployment, options)) ||
      ((hasCanaries || isBehindCanaries) && isSame && !restarted.has(id)) ||
      (options.rollback?.includes(id) === true && !updates(deployment, id));
    if (!isFree && options.force !== true) locking.add(deployment.id);
  }
  return locking.size === 0 ? undefined : { kind: "locked", deploymentIds: [...locking] };
}

/** Marathon locks and cancels whole deployments, but it has no canaries. */
function isDivisible({ canaries }: Deployment, { isScoped = false }: ChangeOptions): boolean {
  return isScoped || canaries !== undefined;
}

export interface Takeover {
  /** Of each changed run spec, and each one that is taken over: the version from which the new deployment starts. */
  readonly before: Specs;
  readonly unfinished: UnfinishedActions;
  /** The run specs that leave each running deployment. Undefined if that leaves it without work. */
  readonly leaving: ReadonlyMap<Deployment, ReadonlySet<PathId> | undefined>;
}

/** @param rolledBack these do not wait for anything */
export function planTakeover(
  core: Core,
  specs: Specs,
  desired: DesiredState,
  rolledBack: ReadonlySet<PathId>,
  options: ChangeOptions,
): Takeover {
  const before: Specs = new Map([...specs.keys()].map((id) => [id, core.state.specs.get(id)]));
  const unfinished: UnfinishedActions = new Map();
  const leaving = new Map<Deployment, ReadonlySet<PathId> | undefined>();
  for (const deployment of new Set([...specs.keys()].flatMap((id) => deploymentFor(core, id) ?? []))) {
    const work = remainingWorkOf(core, deployment.id);
    const changed = [...deployment.after.keys()].filter((id) => specs.has(id));
    // A run spec keeps its place in the order, so it takes along those that it waits for, and those that wait for it.
    const waits = changed.some((id) => isWaiting(core, id) && specs.get(id) && !rolledBack.has(id));
    const busy = changed.filter((id) => work.has(id));
    const others =
      waits || !isDivisible(deployment, options)
        ? work.keys()
        : dependentsOf(busy, [...work.keys()], desired);
    const taken = new Set([...changed, ...others]);
    for (const [id, { from, action }] of work) {
      if (!taken.has(id)) continue;
      const spec = specs.get(id);
      const isScaled = action === undefined && isDivisible(deployment, options) && isScaling(core, spec);
      before.set(
        id,
        isScaled && from && spec ? amendVersion(core, from, (each) => withScaleOf(spec, each)) : from,
      );
      if (action !== undefined) unfinished.set(id, action);
    }
    leaving.set(deployment, work.keys().every((id) => taken.has(id)) ? undefined : taken);
  }
  return { before, unfinished, leaving };
}

/**
 * The version that keeps the service up during an unfinished update, with its count. The update that takes over starts from that
 * one, and not from the unproved version. Call before `spec` becomes the desired version.
 */
export function outgoingVersion(
  core: Core,
  spec: RunSpec,
  canaries: Canaries | undefined,
): RunSpec | undefined {
  const { id } = spec.definition;
  const [old, previous] = [core.state.specs.get(id), deploymentFor(core, id)?.before.get(id)];
  const stable =
    core.state.versions.get(id)?.get(canaries?.stableVersion ?? "") ?? lastHealthyVersion(core, spec);
  if (stable === undefined || old === undefined || previous === undefined) return undefined;
  const isRescaled =
    configVersionOf(old) === configVersionOf(spec) &&
    (isScaling(core, spec) || !isSameAutoscaling(old, spec));
  const scaled = isRescaled ? spec : scaledVersionOf(previous, old);
  return amendVersion(core, stable, (each) => withScaleOf(scaled, each));
}

function isScaling(core: Core, spec: RunSpec | undefined): boolean {
  const old = spec && core.state.specs.get(spec.definition.id);
  if (spec === undefined || old === undefined) return false;
  return configVersionOf(old) === configVersionOf(spec) && instanceCountOf(old) !== instanceCountOf(spec);
}

/** Why a change ends the deployments that it takes over. */
export interface Interruption {
  /** For Marathon's event. */
  readonly reason: string;
  /** Returns the outcome of a run spec that the change rolls back. */
  readonly rollbackOf: (specId: PathId) => Omit<DeploymentRecord, "id"> | undefined;
}

/** @param specs the versions that take over */
export function takeOver(
  core: Core,
  { leaving }: Takeover,
  specs: Specs,
  { reason, rollbackOf }: Interruption,
): void {
  for (const [deployment, ids] of leaving) {
    recordOutcomes(core, deployment, (id, isFinished) => {
      if (ids?.has(id) === false) return undefined;
      const next = specs.get(id);
      const superseded = { outcome: "superseded", ...(next && { nextVersion: versionOf(next) }) } as const;
      return rollbackOf(id) ?? (isFinished ? { outcome: "finished" } : superseded);
    });
    if (ids === undefined) abortDeployment(core, deployment, reason);
    else leaveDeployment(core, deployment, ids);
  }
}
