// Applies changes to the desired state. Each change gets a version and is compared with the previous state; the
// difference becomes a deployment.
import { uuidFrom } from "../../../kernel/random.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { keysOfChanges } from "../definitions/changed-map.ts";
import type { PathId } from "../definitions/types.ts";
import type { Group, Instance, RunSpec, Wanted } from "../model.ts";
import type { Changed, ChangeOptions, Killed, KillOptions, Locked } from "../parts.ts";
import { type Core, instancesOf, keep, newVersion, tell } from "./core.ts";
import { beginDeployment, dropDeployment, unfinishedOf } from "./deployments.ts";
import { rollbackTarget } from "./healthy-versions.ts";
import { endInstance, hasVolumes, retireInstance } from "./instances.ts";
import { ancestorsOf, isInside, planSteps, type Unfinished } from "./plan.ts";
import { isSameValue } from "./same-value.ts";
import { ServicePorts } from "./service-ports.ts";
import { configOf, countOf, isSameConfig, versionOf, withCount } from "./spec.ts";
import { forgetDeleted, keepDeletion, keepVersion, versioned } from "./versions.ts";

type Specs = Map<PathId, RunSpec | undefined>;

/** Marathon's failure reason for a superseded deployment. */
const CANCELLED = "The upgrade has been cancelled";

/** @param next returns the new desired state, or undefined to reject the change */
export function changeWanted(
  core: Core,
  next: (wanted: Wanted, version: string) => Wanted | undefined,
  options: ChangeOptions = {},
): Result<Changed | undefined, Locked> {
  const wanted = wantedOf(core);
  const version = newVersion(core);
  const asked = next(wanted, version);
  if (asked === undefined) return ok(undefined);
  const restarted = new Set(options.restart);
  const specs = differing(wanted.specs, asked.specs, restarted);
  // A deletion is never blocked by a running deployment.
  const locked = [...specs].filter(([id, spec]) => spec !== undefined && core.deploymentOf.has(id));
  if (locked.length > 0 && options.force !== true) {
    return err({
      kind: "locked",
      deploymentIds: deploymentsOf(
        core,
        locked.map(([id]) => id),
      ),
    });
  }
  for (const [id, spec] of specs) {
    const old = wanted.specs.get(id);
    if (spec !== undefined) {
      const withPorts = core.servicePorts.fill(spec, old);
      specs.set(id, versioned(withPorts, old, version, restarted.has(id)));
    }
    usePorts(core, old, specs.get(id));
  }
  const deleted = [...specs].flatMap(([id, spec]) => (spec === undefined ? id : []));
  const changed = deploy(core, version, specs, asked.groups, CANCELLED);
  if (options.deleteVolumes === true) for (const id of deleted) deleteVolumes(core, id);
  return ok(changed);
}

function deleteVolumes(core: Core, specId: PathId): void {
  for (const instance of instancesOf(core, specId)) {
    if (hasVolumes(instance)) endInstance(core, instance, "Decommissioned");
  }
}

/** Kills instances. With `scale`, also lowers the instance count so that they are not replaced. */
export function killInstances(
  core: Core,
  ids: readonly string[],
  options: KillOptions,
): Result<Killed, Locked> {
  const instances = [...new Set(ids)].flatMap((id) => core.book.instances.get(id) ?? []);
  const isScaled = options.scale === true && instances.length > 0;
  const scaled = isScaled
    ? changeWanted(core, (wanted) => withFewer(wanted, instances), options)
    : ok(undefined);
  if (!scaled.ok) return scaled;
  for (const instance of instances) {
    if (options.wipe === true) endInstance(core, instance, "Decommissioned");
    else if (isScaled) retireInstance(core, instance);
    else endInstance(core, instance, instance.goal);
  }
  return ok({ instances, ...(scaled.value === undefined ? {} : { changed: scaled.value }) });
}

/**
 * Rolls back to the last healthy versions. With `force`, only stops the deployment.
 * @returns undefined if there is no such deployment
 */
export function cancelDeployment(
  core: Core,
  id: string,
  force: boolean,
  reason: string = CANCELLED,
): Changed | undefined {
  const deployment = core.book.deployments.get(id);
  if (deployment === undefined) return undefined;
  if (force) {
    dropDeployment(core, deployment, reason);
    return { version: deployment.version, wanted: wantedOf(core) };
  }
  const targets: Specs = new Map();
  for (const [specId, old] of deployment.before) {
    targets.set(specId, old && rollbackTarget(core.book.versions, old));
    usePorts(core, deployment.after.get(specId), targets.get(specId));
  }
  return deploy(core, newVersion(core), targets, wantedOf(core).groups, reason);
}

/**
 * Starts a deployment that supersedes those affecting the same run specs and takes over their unfinished work.
 * @param specs the changed run specs, already versioned
 */
function deploy(
  core: Core,
  version: string,
  specs: Specs,
  groups: ReadonlyMap<PathId, Group>,
  reason: string,
): Changed {
  const before: Specs = new Map([...specs.keys()].map((id) => [id, core.book.specs.get(id)]));
  const unfinished: Unfinished = new Map();
  for (const id of deploymentsOf(core, [...specs.keys()])) {
    for (const [specId, rest] of unfinishedOf(core, id)) {
      if (!specs.has(specId)) specs.set(specId, core.book.specs.get(specId));
      before.set(specId, rest.from);
      if (rest.action !== undefined) unfinished.set(specId, rest.action);
    }
    const old = core.book.deployments.get(id);
    if (old !== undefined) dropDeployment(core, old, reason);
  }
  for (const [id, spec] of specs) {
    if (spec === undefined) keepDeletion(core, id, version);
    else keepVersion(core, id, spec);
  }
  for (const [id, spec] of specs) want(core, id, spec);
  const changedGroups = takeGroups(core, groups, version, specs);
  const steps = planSteps(before, specs, wantedOf(core), unfinished);
  const isEmpty = steps.length === 0;
  const id = uuidFrom(core.random);
  if (!isEmpty) {
    beginDeployment(core, { id, version, steps, step: 0, startedAt: core.nowMs, before, after: specs });
  }
  // After a crash between the deployment's entry and these, `load` restores the desired versions from the deployment.
  for (const [groupId, value] of changedGroups) keep(core, { kind: "group", id: groupId, value });
  for (const [specId, spec] of specs) {
    keep(core, { kind: "wanted", id: specId, value: spec === undefined ? undefined : versionOf(spec) });
  }
  forgetDeleted(core);
  if (!isEmpty || changedGroups.size > 0) tell(core, "group_change_success", { groupId: "/", version });
  return { ...(isEmpty ? {} : { deploymentId: id }), version, wanted: wantedOf(core) };
}

export function wantedOf({ book }: Core): Wanted {
  return { groups: book.groups.seen(), specs: book.specs.seen() };
}

/** Updates the desired state in memory only. */
function want(core: Core, id: PathId, spec: RunSpec | undefined): void {
  const old = core.book.specs.get(id);
  if (spec !== undefined) core.book.specs.set(id, spec);
  else core.book.specs.delete(id);
  core.untended.add(id);
  if (spec !== undefined && old !== undefined && configOf(old) === configOf(spec)) return;
  core.tallies.delete(id);
  if (spec !== undefined || !core.book.lastFailures.has(id)) return;
  core.book.lastFailures.delete(id);
  keep(core, { kind: "failure", id, value: undefined });
}

/**
 * Returns the run specs that were added, deleted, changed or restarted. A service port of 0 counts as equal to the port
 * already assigned.
 */
export function differing(
  old: Wanted["specs"],
  next: Wanted["specs"],
  restarted: ReadonlySet<PathId>,
): Specs {
  const ports = new ServicePorts();
  const specs: Specs = new Map();
  for (const id of new Set([...keysOfChanges(old, next), ...restarted])) {
    const [known, spec] = [old.get(id), next.get(id)];
    const isSame =
      known === spec ||
      (known !== undefined &&
        spec !== undefined &&
        countOf(known) === countOf(spec) &&
        isSameConfig(known, ports.fill(spec, known)));
    if (!isSame || (spec !== undefined && restarted.has(id))) specs.set(id, spec);
  }
  return specs;
}

/**
 * Applies group changes, gives the ancestors of every changed id the new version, and creates missing parent groups.
 */
function takeGroups(
  core: Core,
  groups: ReadonlyMap<PathId, Group>,
  version: string,
  specs: Specs,
): ReadonlyMap<PathId, Group | undefined> {
  const known = wantedOf(core).groups;
  const changed = new Map<PathId, Group | undefined>();
  const changedIds = [...specs.keys()];
  if (groups !== known) {
    for (const [id, group] of groups) {
      const old = known.get(id);
      if (old !== undefined && isSameValue({ ...old, version }, { ...group, version })) continue;
      changed.set(id, { ...group, version });
      changedIds.push(id);
    }
    for (const id of known.keys()) {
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
    if (group === undefined) core.book.groups.delete(id);
    else core.book.groups.set(id, group);
  }
  return changed;
}

function usePorts(core: Core, old: RunSpec | undefined, next: RunSpec | undefined): void {
  if (old !== undefined) core.servicePorts.free(old);
  if (next !== undefined) core.servicePorts.use(next);
}

function deploymentsOf(core: Core, ids: readonly PathId[]): readonly string[] {
  return [...new Set(ids.flatMap((id) => core.deploymentOf.get(id) ?? []))];
}

function withFewer(wanted: Wanted, instances: readonly Instance[]): Wanted {
  const specs = new Map(wanted.specs);
  for (const { specId, goal } of instances) {
    const spec = specs.get(specId);
    if (spec !== undefined && goal === "Running")
      specs.set(specId, withCount(spec, Math.max(0, countOf(spec) - 1)));
  }
  return { ...wanted, specs };
}
