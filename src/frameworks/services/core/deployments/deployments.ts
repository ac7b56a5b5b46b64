// Tracks running deployments: the current step of each, and the target of each run spec at that step.

import { toSteady } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Deployment, DeploymentAction, DeploymentRecord, RunSpec } from "../../model.ts";
import { type Core, type DeploymentProgress, emitEvent, persist } from "../core.ts";
import { healthChecksOf, versionOf } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { amendVersion } from "../state/amend-version.ts";

/** The state that a run spec should converge to now. */
export interface Target {
  /** Undefined if the run spec should not exist. */
  readonly spec: RunSpec | undefined;
  /** True during a rolling update. Otherwise only the instance count matters. */
  readonly isReplacing: boolean;
}

export function targetOf(core: Core, specId: PathId): Target {
  const id = core.deploymentOf.get(specId) ?? "";
  const deployment = core.state.deployments.get(id);
  const progress = core.progress.get(id);
  if (deployment === undefined || progress === undefined) {
    return { spec: core.state.specs.get(specId), isReplacing: false };
  }
  if (isWaiting(core, specId)) return { spec: deployment.before.get(specId), isReplacing: false };
  return { spec: deployment.after.get(specId), isReplacing: progress.restarted.has(specId) };
}

export function deploymentFor(core: Core, specId: PathId): Deployment | undefined {
  return core.state.deployments.get(core.deploymentOf.get(specId) ?? "");
}

export function progressOf(core: Core, specId: PathId): DeploymentProgress | undefined {
  return core.progress.get(core.deploymentOf.get(specId) ?? "");
}

/** Replaces the record of a running deployment. */
export function putDeployment(core: Core, value: Deployment): void {
  core.state.deployments.set(value.id, value);
  persist(core, { kind: "deployment", id: value.id, value });
}

export function startDeployment(core: Core, deployment: Deployment): void {
  persist(core, { kind: "deployment", id: deployment.id, value: deployment });
  resumeDeployment(core, deployment);
  emitStepEvent(core, deployment, "deployment_info");
  emitHealthCheckEvents(core, deployment);
  completeStartActions(core, deployment.id);
}

/** Tracks a deployment that is already persisted. */
export function resumeDeployment(core: Core, deployment: Deployment, earlier?: DeploymentProgress): void {
  const stepOf = new Map<PathId, number>();
  const restarted = new Set<PathId>();
  deployment.steps.forEach((step, index) => {
    for (const { action, specId } of step) {
      if (!isStart(action)) stepOf.set(specId, index);
      if (action === "RestartApplication" || action === "RestartPod") restarted.add(specId);
    }
  });
  core.state.deployments.set(deployment.id, deployment);
  const pending = idsOf(deployment.steps[deployment.step]);
  core.progress.set(deployment.id, {
    vacated: new Map(),
    repairDelays: new Map(),
    repairWaits: new Map(),
    abandoned: new Map(),
    unmixed: new Set(),
    ...earlier,
    stopping: new Map(),
    stepOf,
    restarted,
    pending,
  });
  for (const specId of deployment.after.keys()) {
    core.deploymentOf.set(specId, deployment.id);
    core.dirty.add(specId);
  }
  core.timers.add(rollbackAt(deployment) ?? Number.POSITIVE_INFINITY, deployment.id);
}

/** Records that a run spec has completed the current step, and advances the deployment after the last one. */
export function completeAction(core: Core, specId: PathId): void {
  const id = core.deploymentOf.get(specId);
  const progress = core.progress.get(id ?? "");
  if (id === undefined || progress?.pending.delete(specId) !== true) return;
  progress.stopping.delete(specId);
  if (progress.pending.size === 0) nextStep(core, id);
}

/** Whether the current step of a deployment waits for the run spec. */
export function isAwaited(core: Core, specId: PathId): boolean {
  return progressOf(core, specId)?.pending.has(specId) === true && !isWaiting(core, specId);
}

/** Whether the run spec's step of a deployment has not started yet. A step starts when its release steps have succeeded. */
export function isWaiting(core: Core, specId: PathId): boolean {
  const deployment = deploymentFor(core, specId);
  const progress = progressOf(core, specId);
  const step = progress?.stepOf.get(specId);
  if (deployment === undefined || step === undefined || step < deployment.step) return false;
  if (step > deployment.step) return true;
  const { releases } = deployment;
  return releases !== undefined && Object.keys(releases).some((id) => progress?.stepOf.get(id) === step);
}

/** The agents that the run spec's current deployment has vacated. Empty without a deployment. */
export function vacatedAgents(core: Core, specId: PathId): Set<string | undefined> {
  const { vacated } = progressOf(core, specId) ?? {};
  const agents = vacated?.get(specId) ?? new Set();
  vacated?.set(specId, agents);
  return agents;
}

interface RemainingWork {
  /** The version that its instances have, or are being moved to. */
  readonly from: RunSpec | undefined;
  /** Absent if its step has not started. */
  readonly action?: "Scale" | "Restart";
}

/** Returns the work that a deployment has not completed, by run spec. */
export function remainingWorkOf(core: Core, id: string): ReadonlyMap<PathId, RemainingWork> {
  const deployment = core.state.deployments.get(id);
  const progress = core.progress.get(id);
  const remaining = new Map<PathId, RemainingWork>();
  if (deployment === undefined || progress === undefined) return remaining;
  for (const [specId, spec] of deployment.after) {
    const step = progress.stepOf.get(specId) ?? -1;
    if (deployment.step < step) remaining.set(specId, { from: deployment.before.get(specId) });
    else if (deployment.step === step && progress.pending.has(specId)) {
      remaining.set(specId, {
        // A step that has not started continues from the old version, because the new one must get no
        // instances before its release step has succeeded.
        from: spec === undefined || isWaiting(core, specId) ? deployment.before.get(specId) : spec,
        action: progress.restarted.has(specId) ? "Restart" : "Scale",
      });
    }
  }
  return remaining;
}

/** Lets a deployment continue without these run specs. It must have other work left. */
export function leaveDeployment(core: Core, deployment: Deployment, ids: ReadonlySet<PathId>): void {
  const { id, before, after, held, canaries, ended, releases } = deployment;
  const others = <Value>(all: Iterable<[PathId, Value]>) => [...all].filter(([each]) => !ids.has(each));
  const steps = deployment.steps.map((actions) => actions.filter(({ specId }) => !ids.has(specId)));
  const next: Deployment = {
    ...deployment,
    steps: steps.filter(({ length }) => length > 0),
    step: steps.slice(0, deployment.step).filter(({ length }) => length > 0).length,
    before: new Map(others(before)),
    after: new Map(others(after)),
    ...(held && { held: Object.fromEntries(others(Object.entries(held))) }),
    ...(canaries && { canaries: Object.fromEntries(others(Object.entries(canaries))) }),
    ...(ended && { ended: Object.fromEntries(others(Object.entries(ended))) }),
    ...(releases && { releases: Object.fromEntries(others(Object.entries(releases))) }),
  };
  const old = core.progress.get(id);
  for (const specId of ids) core.deploymentOf.delete(specId);
  persist(core, { kind: "deployment", id, value: next });
  resumeDeployment(core, next, old);
  for (const { specId } of steps[deployment.step] ?? [])
    if (old?.pending.has(specId) === false) completeAction(core, specId);
  if (core.state.deployments.get(id) === next) completeStartActions(core, id);
}

/** Stops a deployment without rolling it back. Record its outcome first. */
export function abortDeployment(core: Core, deployment: Deployment, reason: string): void {
  removeDeployment(core, deployment);
  const plan = renderPlan(deployment);
  emitEvent(core, "deployment_failed", { id: deployment.id, plan, reason });
}

/**
 * Time of the automatic rollback: the earliest that the run specs' labels request. Undefined for a deployment that is
 * itself a rollback, or is paused.
 */
export function rollbackAt(deployment: Deployment): number | undefined {
  const { after, before, pausedAt, stoppingAt, pausedMs = 0 } = deployment;
  if ((pausedAt ?? stoppingAt) !== undefined) return undefined;
  const startedAt = toSteady(deployment, deployment.startedAt) + pausedMs;
  let earliest: number | undefined;
  for (const [id, spec] of after) {
    const old = before.get(id);
    if (spec === undefined || old === undefined || versionOf(old) > versionOf(spec)) continue;
    const ms = settingsOf(spec).rollout.rollbackMs;
    if (ms !== undefined) earliest = Math.min(earliest ?? Number.POSITIVE_INFINITY, startedAt + ms);
  }
  return earliest;
}

function nextStep(core: Core, id: string): void {
  const deployment = core.state.deployments.get(id);
  const progress = core.progress.get(id);
  if (deployment === undefined || progress === undefined) return;
  emitStepEvent(core, deployment, "deployment_step_success");
  const step = deployment.step + 1;
  if (step >= deployment.steps.length) {
    recordOutcomes(core, deployment, () => ({ outcome: "finished" }));
    removeDeployment(core, deployment);
    emitEvent(core, "deployment_success", { id, plan: renderPlan(deployment) });
    return;
  }
  const next = { ...deployment, step };
  putDeployment(core, next);
  progress.pending = idsOf(next.steps[step]);
  for (const specId of progress.pending) core.dirty.add(specId);
  emitStepEvent(core, next, "deployment_info");
  emitHealthCheckEvents(core, next);
  completeStartActions(core, id);
}

/** Start actions launch no instances, so they complete immediately. */
function completeStartActions(core: Core, id: string): void {
  const { steps = [], step = 0 } = core.state.deployments.get(id) ?? {};
  for (const { action, specId } of steps[step] ?? []) if (isStart(action)) completeAction(core, specId);
}

/**
 * Call before the run specs leave the deployment, because the history reads the outcome when the deployment's key is deleted.
 * @param outcomeOf returns undefined for a run spec whose version is still being rolled out. One may have finished before the others.
 */
export function recordOutcomes(
  core: Core,
  deployment: Deployment,
  outcomeOf: (specId: PathId, isFinished: boolean) => Omit<DeploymentRecord, "id"> | undefined,
): void {
  const remaining = remainingWorkOf(core, deployment.id);
  for (const [id, spec] of deployment.after) {
    const outcome = spec && outcomeOf(id, !remaining.has(id) || isServed(core, id));
    if (spec === undefined || outcome === undefined) continue;
    amendVersion(core, spec, (stored) => ({ ...stored, lastDeployment: { id: deployment.id, ...outcome } }));
  }
}

/** Whether all new instances of the run spec serve, and its deployment waits only for the old ones to exit. */
export function isServed(core: Core, specId: PathId): boolean {
  return progressOf(core, specId)?.stopping.get(specId) === true;
}

function removeDeployment(core: Core, deployment: Deployment): void {
  core.state.deployments.delete(deployment.id);
  core.progress.delete(deployment.id);
  for (const specId of deployment.after.keys()) {
    if (core.deploymentOf.get(specId) !== deployment.id) continue;
    core.deploymentOf.delete(specId);
    core.dirty.add(specId);
  }
  persist(core, { kind: "deployment", id: deployment.id, value: undefined });
}

function isStart(action: DeploymentAction["action"]): boolean {
  return action === "StartApplication" || action === "StartPod";
}

function idsOf(step: readonly DeploymentAction[] = []): Set<PathId> {
  return new Set(step.map(({ specId }) => specId));
}

/** Marathon's clients expect the `original` and `target` groups, but read only their ids. */
function renderPlan({ id, steps, version }: Deployment): object {
  return { id, steps: steps.map(renderStep), version, original: { id: "/" }, target: { id: "/", version } };
}

function renderStep(step: readonly DeploymentAction[]): object {
  return {
    actions: step.map(({ action, specId }) =>
      action.endsWith("Pod") ? { action, pod: specId } : { action, app: specId },
    ),
  };
}

function emitStepEvent(core: Core, deployment: Deployment, eventType: string): void {
  const currentStep = renderStep(deployment.steps[deployment.step] ?? []);
  emitEvent(core, eventType, { plan: renderPlan(deployment), currentStep });
}

/** Emits Marathon's events for health checks that the current step adds or removes. */
function emitHealthCheckEvents(core: Core, deployment: Deployment): void {
  for (const { action, specId } of deployment.steps[deployment.step] ?? []) {
    if (action === "StopApplication") {
      for (const _ of healthChecksOf(deployment.before.get(specId))) {
        emitEvent(core, "remove_health_check_event", { appId: specId });
      }
    } else if (action !== "ScaleApplication" || deployment.before.get(specId) !== undefined) {
      for (const healthCheck of healthChecksOf(deployment.after.get(specId))) {
        emitEvent(core, "add_health_check_event", {
          appId: specId,
          healthCheck,
          version: deployment.version,
        });
      }
    }
  }
}
