// Tracks running deployments: the current step of each, and the target of each run spec at that step.
import type { PathId } from "../definitions/types.ts";
import type { Deployment, DeploymentAction, RunSpec } from "../model.ts";
import { type Core, keep, tell } from "./core.ts";
import { healthChecksOf, rollbackMsOf, versionOf } from "./spec.ts";

/** The state that a run spec should converge to now. */
export interface Aim {
  /** Undefined if the run spec should not exist. */
  readonly spec: RunSpec | undefined;
  /** True during a rolling update. Otherwise only the instance count matters. */
  readonly isReplacing: boolean;
}

export function aimOf(core: Core, specId: PathId): Aim {
  const id = core.deploymentOf.get(specId) ?? "";
  const [deployment, run] = [core.book.deployments.get(id), core.runs.get(id)];
  if (deployment === undefined || run === undefined) {
    return { spec: core.book.specs.get(specId), isReplacing: false };
  }
  const step = run.stepOf.get(specId) ?? 0;
  if (deployment.step < step) return { spec: deployment.before.get(specId), isReplacing: false };
  return { spec: deployment.after.get(specId), isReplacing: run.restarted.has(specId) };
}

export function beginDeployment(core: Core, deployment: Deployment): void {
  keep(core, { kind: "deployment", id: deployment.id, value: deployment });
  resumeDeployment(core, deployment);
  tellStep(core, deployment, "deployment_info");
  tellHealthChecks(core, deployment);
  skipStarts(core, deployment.id);
}

/** Tracks a deployment that is already persisted. */
export function resumeDeployment(core: Core, deployment: Deployment): void {
  const stepOf = new Map<PathId, number>();
  const restarted = new Set<PathId>();
  deployment.steps.forEach((step, index) => {
    for (const { action, specId } of step) {
      if (!isStart(action)) stepOf.set(specId, index);
      if (action === "RestartApplication" || action === "RestartPod") restarted.add(specId);
    }
  });
  core.book.deployments.set(deployment.id, deployment);
  core.runs.set(deployment.id, { stepOf, restarted, open: idsOf(deployment.steps[deployment.step]) });
  for (const specId of deployment.after.keys()) {
    core.deploymentOf.set(specId, deployment.id);
    core.untended.add(specId);
  }
  core.wakes.add(rollbackAt(deployment) ?? Number.POSITIVE_INFINITY, deployment.id);
}

/** Records that a run spec has completed the current step, and advances the deployment after the last one. */
export function reached(core: Core, specId: PathId): void {
  const id = core.deploymentOf.get(specId);
  const run = core.runs.get(id ?? "");
  if (id === undefined || run?.open.delete(specId) !== true) return;
  if (run.open.size === 0) nextStep(core, id);
}

/** Whether the current step of a deployment waits for the run spec. */
export function isAwaited(core: Core, specId: PathId): boolean {
  return core.runs.get(core.deploymentOf.get(specId) ?? "")?.open.has(specId) === true;
}

interface Rest {
  /** The version that its instances have, or are being moved to. */
  readonly from: RunSpec | undefined;
  /** Absent if its step has not started. */
  readonly action?: "Scale" | "Restart";
}

/** Returns the work that a deployment has not completed, by run spec. */
export function unfinishedOf(core: Core, id: string): ReadonlyMap<PathId, Rest> {
  const [deployment, run] = [core.book.deployments.get(id), core.runs.get(id)];
  const rests = new Map<PathId, Rest>();
  if (deployment === undefined || run === undefined) return rests;
  for (const [specId, spec] of deployment.after) {
    const step = run.stepOf.get(specId) ?? -1;
    if (deployment.step < step) rests.set(specId, { from: deployment.before.get(specId) });
    else if (deployment.step === step && run.open.has(specId)) {
      rests.set(specId, {
        from: spec ?? deployment.before.get(specId),
        action: run.restarted.has(specId) ? "Restart" : "Scale",
      });
    }
  }
  return rests;
}

/** Stops a deployment without rolling it back. */
export function dropDeployment(core: Core, deployment: Deployment, reason: string): void {
  forget(core, deployment);
  const plan = planOf(deployment);
  tell(core, "deployment_failed", { id: deployment.id, plan, reason });
}

/**
 * Time of the automatic rollback: the earliest that the run specs' labels request. Undefined for a deployment that is
 * itself a rollback.
 */
export function rollbackAt({ after, before, startedAt }: Deployment): number | undefined {
  let earliest: number | undefined;
  for (const [id, spec] of after) {
    const old = before.get(id);
    if (spec === undefined || old === undefined || versionOf(old) > versionOf(spec)) continue;
    const ms = rollbackMsOf(spec);
    if (ms !== undefined) earliest = Math.min(earliest ?? Number.POSITIVE_INFINITY, startedAt + ms);
  }
  return earliest;
}

function nextStep(core: Core, id: string): void {
  const deployment = core.book.deployments.get(id);
  const run = core.runs.get(id);
  if (deployment === undefined || run === undefined) return;
  tellStep(core, deployment, "deployment_step_success");
  const step = deployment.step + 1;
  if (step >= deployment.steps.length) {
    forget(core, deployment);
    tell(core, "deployment_success", { id, plan: planOf(deployment) });
    return;
  }
  const next = { ...deployment, step };
  core.book.deployments.set(id, next);
  keep(core, { kind: "deployment", id, value: next });
  run.open = idsOf(next.steps[step]);
  for (const specId of run.open) core.untended.add(specId);
  tellStep(core, next, "deployment_info");
  tellHealthChecks(core, next);
  skipStarts(core, id);
}

/** Start actions launch no instances, so they complete immediately. */
function skipStarts(core: Core, id: string): void {
  const { steps = [], step = 0 } = core.book.deployments.get(id) ?? {};
  for (const { action, specId } of steps[step] ?? []) if (isStart(action)) reached(core, specId);
}

function forget(core: Core, deployment: Deployment): void {
  core.book.deployments.delete(deployment.id);
  core.runs.delete(deployment.id);
  for (const specId of deployment.after.keys()) {
    if (core.deploymentOf.get(specId) !== deployment.id) continue;
    core.deploymentOf.delete(specId);
    core.untended.add(specId);
  }
  keep(core, { kind: "deployment", id: deployment.id, value: undefined });
}

function isStart(action: DeploymentAction["action"]): boolean {
  return action === "StartApplication" || action === "StartPod";
}

function idsOf(step: readonly DeploymentAction[] = []): Set<PathId> {
  return new Set(step.map(({ specId }) => specId));
}

/** Older clients expect the `original` and `target` groups, but read only their ids. */
function planOf({ id, steps, version }: Deployment): object {
  return { id, steps: steps.map(shownStep), version, original: { id: "/" }, target: { id: "/", version } };
}

function shownStep(step: readonly DeploymentAction[]): object {
  return {
    actions: step.map(({ action, specId }) =>
      action.endsWith("Pod") ? { action, pod: specId } : { action, app: specId },
    ),
  };
}

function tellStep(core: Core, deployment: Deployment, eventType: string): void {
  const currentStep = shownStep(deployment.steps[deployment.step] ?? []);
  tell(core, eventType, { plan: planOf(deployment), currentStep });
}

/** Emits Marathon's events for health checks that the current step adds or removes. */
function tellHealthChecks(core: Core, deployment: Deployment): void {
  for (const { action, specId } of deployment.steps[deployment.step] ?? []) {
    if (action === "StopApplication") {
      for (const _ of healthChecksOf(deployment.before.get(specId))) {
        tell(core, "remove_health_check_event", { appId: specId });
      }
    } else if (action !== "ScaleApplication" || deployment.before.get(specId) !== undefined) {
      for (const healthCheck of healthChecksOf(deployment.after.get(specId))) {
        tell(core, "add_health_check_event", { appId: specId, healthCheck, version: deployment.version });
      }
    }
  }
}
