// Applies changes to the desired state. Each change gets a version and is compared with the previous state; the
// difference becomes a deployment.

import { killReason } from "../../../../kernel/declarations/kill-cause.ts";
import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { randomUuid } from "../../../../kernel/random.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { withSkew } from "../../../runtime/steady-time.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { changedKeys } from "../../definitions/edits/overlay-map.ts";
import type {
  CancelOptions,
  ChangeOptions,
  ChangeResult,
  DeploymentConflict,
  KillOptions,
  KillResult,
  ReplacementCheck,
} from "../../interfaces.ts";
import type {
  Canaries,
  Deployment,
  DeploymentRecord,
  DesiredState,
  Group,
  Instance,
  RunSpec,
} from "../../model.ts";
import { syncAutoscaler } from "../autoscaling/records.ts";
import { type Core, emitEvent, instancesOf, newVersion, persist } from "../core.ts";
import { hasVolumes, killInstance, retireInstance, wipeInstance } from "../instances/instances.ts";
import { firstChecksOf } from "../instances/replace.ts";
import { CHECKS_IN_FLIGHT_MAX, OUTCOME_REASON_CHARACTERS_MAX } from "../limits.ts";
import { planRelease } from "../releases/plan-release.ts";
import {
  configVersionOf,
  instanceCountOf,
  isSameAutoscaling,
  isSameConfig,
  labelsOf,
  versionOf,
  withInstanceCount,
} from "../run-spec.ts";
import { amendVersion } from "../state/amend-version.ts";
import { hasBeenHealthy } from "../state/healthy-versions.ts";
import { restoresDigests, rollbackSource, withImagePolicy } from "../state/image-policy.ts";
import { restoresSecrets, withSecretVersions } from "../state/secret-versions.ts";
import { ServicePorts } from "../state/service-ports.ts";
import { forgetSkips } from "../state/skips.ts";
import {
  pruneDeletedSpecs,
  storeDeletion,
  storeVersion,
  withCreator,
  withVersion,
} from "../state/versions.ts";
import { canariesOf, planCanaries, restartStable } from "./canaries.ts";
import { abortDeployment, deploymentFor, recordOutcomes, startDeployment } from "./deployments.ts";
import { ancestorsOf, isInside, planSteps } from "./plan.ts";
import { rollbackTargets, runsSame } from "./rollback-targets.ts";
import { conflictOf, outgoingVersion, planTakeover, type Specs, takeOver } from "./takeover.ts";

/** Marathon's failure reason for a superseded deployment. */
const CANCELLED_REASON = "The upgrade has been cancelled";

/** @param next returns the new desired state, or undefined to reject the change */
export function changeDesiredState(
  core: Core,
  next: (desired: DesiredState, version: string) => DesiredState | undefined,
  options: ChangeOptions = {},
): Result<ChangeResult | undefined, DeploymentConflict> {
  const desired = desiredStateOf(core);
  // A restart during canaries creates the stable version first, so that it stays the older of the two.
  const stableVersion = options.restart?.some((id) => canariesOf(core, id)) ? newVersion(core) : undefined;
  const version = newVersion(core);
  const requested = next(desired, version);
  if (requested === undefined) return ok(undefined);
  const restarted = new Set(options.restart);
  for (const id of changedKeys(desired.specs, requested.specs)) {
    if (restoresDigests(core, desired, requested, id)) restarted.add(id);
    if (restoresSecrets(core, requested.specs.get(id), desired.specs.get(id))) restarted.add(id);
  }
  const specs = diffSpecs(desired.specs, requested.specs, restarted);
  const conflict = conflictOf(core, specs, restarted, options);
  if (conflict !== undefined) return err(conflict);
  const finalize = (id: PathId, spec: RunSpec): RunSpec => {
    const old = desired.specs.get(id);
    const versioned = withVersion(core.servicePorts.assign(spec, old), old, version, restarted.has(id));
    const isPull = options.pull === true && options.restart?.includes(id) === true;
    const change = { requested: spec, old, isPull };
    return withSecretVersions(
      core,
      withImagePolicy(core, withCreator(versioned, old, core.user), change),
      change,
    );
  };
  const checks = options.onChecks === undefined ? [] : checksBefore(core, specs, finalize);
  if (checks.length > 0) {
    options.onChecks?.(checks);
    return ok({ version, desired });
  }
  const rolledBack = new Set<PathId>();
  for (const [id, spec] of specs) {
    const old = desired.specs.get(id);
    const next = spec && finalize(id, spec);
    if (spec && next && old && configVersionOf(next) !== configVersionOf(old)) {
      const isRollback = options.rollback?.includes(id) === true;
      if (isRollback) markRolledBack(core, old, spec);
      if (isRollback || rollbackSource(core, spec, old)?.wasHealthy) rolledBack.add(id);
      else if (stableVersion && options.pull !== true && isSameConfig(old, next))
        restartStable(core, id, stableVersion);
    }
    if (old === undefined && options.rollback?.includes(id)) rolledBack.add(id);
    specs.set(id, next);
    updateServicePorts(core, old, next);
  }
  const deleted = [...specs].flatMap(([id, spec]) => (spec === undefined ? id : []));
  const changed = deploy(core, version, specs, requested.groups, { ...options, rolledBack });
  if (options.deleteVolumes === true) for (const id of deleted) deleteVolumes(core, id);
  return ok(changed);
}

/** The other run specs of the change may make room, so their instances count as stopped. The deployment checks again. */
function checksBefore(
  core: Core,
  specs: Specs,
  finalize: (id: PathId, spec: RunSpec) => RunSpec,
): readonly ReplacementCheck[] {
  const checks: ReplacementCheck[] = [];
  for (const [id, spec] of specs) {
    if (spec === undefined || !core.state.instancesOf.has(id) || checks.length >= CHECKS_IN_FLIGHT_MAX)
      continue;
    const [next, old] = [finalize(id, spec), core.state.specs.get(id)];
    if (old !== undefined && configVersionOf(old) === configVersionOf(next)) continue;
    for (const check of firstChecksOf(core, next).slice(0, CHECKS_IN_FLIGHT_MAX - checks.length)) {
      const others = [...specs.keys()].flatMap((other) => (other === id ? [] : instancesOf(core, other)));
      checks.push({ ...check, instances: [...check.instances, ...others] });
    }
  }
  return checks;
}

/** Empty if the change only deletes, scales down or returns to a healthy version, which a full store allows. */
export function pathsWithMoreWork(
  core: Core,
  before: DesiredState,
  after: DesiredState,
  options: ChangeOptions = {},
): readonly string[] {
  const ports = new ServicePorts();
  const grows = (old: RunSpec | undefined, spec: RunSpec): boolean =>
    old === undefined ||
    (isSameConfig(old, ports.assign(spec, old))
      ? instanceCountOf(spec) >= instanceCountOf(old)
      : !isHealthyVersion(core, spec, old));
  const specs = diffSpecs(before.specs, after.specs, new Set(options.restart));
  const newGroups = [...after.groups.keys()].filter((id) => !before.groups.has(id));
  const grown = [...specs].filter(([id, spec]) => spec !== undefined && grows(before.specs.get(id), spec));
  return [...newGroups, ...grown.map(([id]) => id)];
}

function isHealthyVersion(core: Core, spec: RunSpec, old: RunSpec): boolean {
  const source = rollbackSource(core, spec, old);
  return (
    source?.wasHealthy === true &&
    isSameConfig(source, spec) &&
    instanceCountOf(spec) <= Math.max(instanceCountOf(source), instanceCountOf(old))
  );
}

export function deleteVolumes(core: Core, specId: PathId): void {
  for (const instance of instancesOf(core, specId)) {
    if (hasVolumes(instance)) killInstance(core, instance, "Decommissioned", { cause: "deleted" });
  }
}

/** Kills instances. With `scale`, also lowers the instance count so that they are not replaced. */
export function killInstances(
  core: Core,
  ids: readonly string[],
  options: KillOptions,
): Result<KillResult, DeploymentConflict> {
  const instances = [...new Set(ids)].flatMap((id) => core.state.instances.get(id) ?? []);
  const isScaled = options.scale === true && instances.length > 0;
  const scaled = isScaled
    ? changeDesiredState(core, (desired) => scaledDown(desired, instances), options)
    : ok(undefined);
  if (!scaled.ok) return scaled;
  const reason = killReason("user", core.user);
  for (const instance of instances) {
    if (options.wipe === true) wipeInstance(core, instance, reason);
    else if (isScaled) retireInstance(core, instance, reason);
    else killInstance(core, instance, instance.goal, reason);
  }
  return ok({ instances, ...(scaled.value === undefined ? {} : { changed: scaled.value }) });
}

/** Why the scheduler rolls a deployment back by itself. */
interface Failure {
  readonly outcome: "rolled-back" | "failed";
  /** For Marathon's event. */
  readonly reason: string;
  /** A user may not be allowed to view the deployment's other run specs, so each one records only its own reason. */
  readonly reasonOf: (specId: PathId) => string;
}

/** @returns undefined if there is no such deployment, or nothing to roll back to */
export function cancelDeployment(
  core: Core,
  id: string,
  options: CancelOptions,
  failure?: Failure,
): ChangeResult | undefined {
  const deployment = core.state.deployments.get(id);
  if (deployment === undefined) return undefined;
  const desired = desiredStateOf(core);
  const targets = rollbackTargets({ versions: core.state.versions, desired }, deployment, options);
  if (options.force) {
    recordOutcomes(core, deployment, (_, isFinished) => ({ outcome: isFinished ? "finished" : "canceled" }));
    abortDeployment(core, deployment, CANCELLED_REASON);
  }
  if (targets.size === 0 && options.specId !== undefined) return undefined;
  if (targets.size === 0 && options.force) return { version: deployment.version, desired };
  return rollBack(core, targets, failure);
}

/** @param targets stored versions, which keep their instances */
export function rollBack(core: Core, targets: Specs, failure?: Failure): ChangeResult {
  const desired = desiredStateOf(core);
  for (const [specId, target] of targets) {
    const spec = desired.specs.get(specId);
    updateServicePorts(core, spec, target);
    if (spec === undefined || target === undefined) continue;
    const amend = ({ isRolledBack: _, ...each }: RunSpec) =>
      ({ ...each, definition: target.definition }) as RunSpec;
    targets.set(specId, amendVersion(core, target, amend));
    markRolledBack(core, spec, target);
  }
  const rolledBack = new Set(targets.keys());
  return deploy(core, newVersion(core), targets, desired.groups, { failure, rolledBack, isScoped: true });
}

/**
 * Marks a version so that no later rollback returns to it, unless the target runs the same: undoing a restart
 * or a scaling does not reject the definition.
 */
function markRolledBack(core: Core, spec: RunSpec, target: RunSpec): void {
  const history = core.state.versions.get(spec.definition.id);
  if (!runsSame(history?.get(versionOf(spec)) ?? spec, history?.get(versionOf(target)) ?? target))
    amendVersion(core, spec, (stored) => ({ ...stored, isRolledBack: true }));
}

interface DeployOptions extends ChangeOptions {
  readonly rolledBack: ReadonlySet<PathId>;
  readonly failure?: Failure | undefined;
}

/**
 * Starts a deployment that takes over from those affecting the same run specs.
 * @param specs the changed run specs, already versioned
 */
function deploy(
  core: Core,
  version: string,
  specs: Specs,
  groups: ReadonlyMap<PathId, Group>,
  { rolledBack, failure, ...options }: DeployOptions,
): ChangeResult {
  const takeover = planTakeover(core, specs, desiredStateOf(core), rolledBack, options);
  const { before, unfinished } = takeover;
  for (const id of before.keys()) if (!specs.has(id)) specs.set(id, core.state.specs.get(id));
  const updateState = updateStateOf(core, specs, rolledBack, options);
  for (const [id, action] of unfinished) {
    const spec = specs.get(id);
    const canaries = updateState.canaries?.[id];
    if (action === "Restart" && spec && !rolledBack.has(id) && (canaries || options.isScoped))
      before.set(id, outgoingVersion(core, spec, canaries) ?? before.get(id));
  }
  takeOver(core, takeover, specs, {
    reason: failure?.reason ?? CANCELLED_REASON,
    rollbackOf: (id) => (rolledBack.has(id) ? rollbackRecord(core, id, failure) : undefined),
  });
  for (const [id, spec] of specs) {
    if (spec?.definition.autoscaling === undefined) syncAutoscaler(core, id, spec);
    if (spec === undefined) storeDeletion(core, id, version);
    else storeVersion(core, id, spec);
  }
  for (const [id, spec] of specs) setDesiredSpec(core, id, spec);
  const changedGroups = updateGroups(core, groups, version, specs);
  const steps = planSteps(before, specs, desiredStateOf(core), unfinished, rolledBack);
  const isEmpty = steps.length === 0;
  const id = randomUuid(core.random);
  if (!isEmpty) {
    startDeployment(
      core,
      withSkew(
        { id, version, steps, step: 0, startedAt: core.wallMs, before, after: specs, ...updateState },
        core,
      ),
    );
  }
  // After a crash between the deployment's entry and these, `load` restores the desired versions from the deployment.
  for (const [groupId, value] of changedGroups) persist(core, { kind: "group", id: groupId, value });
  for (const [specId, spec] of specs) {
    persist(core, { kind: "wanted", id: specId, value: spec === undefined ? undefined : versionOf(spec) });
    syncAutoscaler(core, specId, spec);
  }
  pruneDeletedSpecs(core);
  if (!isEmpty || changedGroups.size > 0) emitEvent(core, "group_change_success", { groupId: "/", version });
  return { ...(isEmpty ? {} : { deploymentId: id }), version, desired: desiredStateOf(core) };
}

function rollbackRecord(core: Core, id: PathId, failure: Failure | undefined): Omit<DeploymentRecord, "id"> {
  const reason = failure?.reasonOf(id) ?? `${core.user ?? "a user"} requested that`;
  return {
    outcome: failure?.outcome ?? "rolled-back",
    reason: reason.slice(0, OUTCOME_REASON_CHARACTERS_MAX),
  };
}

/** The canaries, release steps and watches of a new deployment, and the ended instances that it inherits. A rollback has none. */
function updateStateOf(
  core: Core,
  specs: Specs,
  rolledBack: ReadonlySet<PathId>,
  { isScoped = false }: ChangeOptions,
): Pick<Deployment, "canaries" | "ended" | "releases" | "watchesNew"> {
  const releases: Record<PathId, string> = {};
  let watchesNew = false;
  const canaries: Record<PathId, Canaries> = {};
  const ended: Record<PathId, number> = {};
  for (const [id, spec] of specs) {
    if (spec === undefined || rolledBack.has(id)) continue;
    const planned = planCanaries(core, spec);
    const count = deploymentFor(core, id)?.ended?.[id];
    if (planned !== undefined) canaries[id] = planned;
    if (count !== undefined) ended[id] = count;
    const release = planRelease(core, spec);
    if (release !== undefined) releases[id] = release;
    watchesNew ||= (isScoped && !hasBeenHealthy(core, spec)) || deploymentFor(core, id)?.watchesNew === true;
  }
  return {
    ...(Object.keys(canaries).length > 0 && { canaries }),
    ...(Object.keys(ended).length > 0 && { ended }),
    ...(Object.keys(releases).length > 0 && { releases }),
    ...(watchesNew && { watchesNew }),
  };
}

export function desiredStateOf({ state }: Core): DesiredState {
  return { groups: state.groups.snapshot(), specs: state.specs.snapshot() };
}

/** Updates the desired state in memory only. */
function setDesiredSpec(core: Core, id: PathId, spec: RunSpec | undefined): void {
  const old = core.state.specs.get(id);
  if (spec !== undefined) core.state.specs.set(id, spec);
  else core.state.specs.delete(id);
  core.dirty.add(id);
  if (spec !== undefined && old !== undefined && configVersionOf(old) === configVersionOf(spec)) return;
  core.offerTallies.delete(id);
  if (spec === undefined) forgetSkips(core, id);
  if (spec !== undefined || !core.state.lastFailures.has(id)) return;
  core.state.lastFailures.delete(id);
  persist(core, { kind: "failure", id, value: undefined });
}

/**
 * Returns the run specs that were added, deleted, changed or restarted. A service port of 0 counts as equal to the port
 * already assigned.
 */
export function diffSpecs(
  old: DesiredState["specs"],
  next: DesiredState["specs"],
  restarted: ReadonlySet<PathId>,
): Specs {
  const ports = new ServicePorts();
  const specs: Specs = new Map();
  for (const id of new Set([...changedKeys(old, next), ...restarted])) {
    const [existing, spec] = [old.get(id), next.get(id)];
    const isSame =
      existing === spec ||
      (existing !== undefined &&
        spec !== undefined &&
        instanceCountOf(existing) === instanceCountOf(spec) &&
        isSameAutoscaling(existing, spec) &&
        isDeepEqual(labelsOf(existing), labelsOf(spec)) &&
        isSameConfig(existing, ports.assign(spec, existing)));
    if (!isSame || (spec !== undefined && restarted.has(id))) specs.set(id, spec);
  }
  return specs;
}

/**
 * Applies group changes, gives the ancestors of every changed id the new version, and creates missing parent groups.
 */
function updateGroups(
  core: Core,
  groups: ReadonlyMap<PathId, Group>,
  version: string,
  specs: Specs,
): ReadonlyMap<PathId, Group | undefined> {
  const existing = desiredStateOf(core).groups;
  const changed = new Map<PathId, Group | undefined>();
  const changedIds = [...specs.keys()];
  if (groups !== existing) {
    for (const [id, group] of groups) {
      const old = existing.get(id);
      if (old !== undefined && isDeepEqual({ ...old, version }, { ...group, version })) continue;
      changed.set(id, { ...group, version });
      changedIds.push(id);
    }
    for (const id of existing.keys()) {
      if (groups.has(id) || id === "/") continue;
      changed.set(id, undefined);
      changedIds.push(id);
    }
  }
  for (const id of new Set(changedIds.flatMap(ancestorsOf))) {
    const group = changed.get(id) ?? groups.get(id);
    if (group !== undefined) changed.set(id, { ...group, version });
    else if (changedIds.some((each) => specs.get(each) !== undefined && isInside(each, id))) {
      changed.set(id, { id, dependencies: [], version });
    }
  }
  for (const [id, group] of changed) {
    if (group === undefined) core.state.groups.delete(id);
    else core.state.groups.set(id, group);
  }
  return changed;
}

function updateServicePorts(core: Core, old: RunSpec | undefined, next: RunSpec | undefined): void {
  if (old !== undefined) core.servicePorts.free(old);
  if (next !== undefined) core.servicePorts.use(next);
}

function scaledDown(desired: DesiredState, instances: readonly Instance[]): DesiredState {
  const specs = new Map(desired.specs);
  for (const { specId, goal } of instances) {
    const spec = specs.get(specId);
    if (spec !== undefined && goal === "Running")
      specs.set(specId, withInstanceCount(spec, Math.max(0, instanceCountOf(spec) - 1)));
  }
  return { ...desired, specs };
}
