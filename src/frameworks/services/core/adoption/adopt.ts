// Adopts the instances and persistent volumes that were created after the backup from which the store was restored.

import type { Offer, Resource } from "../../../../contract/types.ts";
import { maxOf } from "../../../../kernel/lists.ts";
import {
  type Finding,
  type Survivor,
  type Survivors,
  splitCounter,
  variableOf,
} from "../../../runtime/survivors.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { LocalVolume } from "../../../shared/placement/place.ts";
import { placeOf } from "../../../shared/placement/place-of.ts";
import { ownerOf, roleOf } from "../../../shared/placement/reservations.ts";
import { usesCeph } from "../../definitions/mounted-volumes.ts";
import type { Instance, InstanceTask, RunSpec } from "../../model.ts";
import { toVariableName } from "../../placement/task-info/environment.ts";
import { MEMBER_VARIABLE } from "../../placement/task-info/member.ts";
import { type Core, instancesOf } from "../core.ts";
import { changeDesiredState } from "../deployments/change.ts";
import {
  hasVolumes,
  isIdle,
  killInstance,
  putInstance,
  removeInstance,
  requeueOrRemove,
  retireInstance,
} from "../instances/instances.ts";
import { hasMembers, instanceCountOf, isOnEveryAgent, versionOf, withInstanceCount } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { instanceIdOf } from "../tasks/find-task.ts";
import { activeTasks } from "../tasks/reconcile.ts";
import { runsDefinition } from "./compare.ts";

const VERSION_VARIABLE = "MARATHON_APP_VERSION";

export function classify(core: Core, task: Survivor): Finding {
  const { specId, container } = partsOf(task);
  const spec = core.state.specs.get(specId);
  const isSame = spec && (storedVersionOf(core, task) !== undefined || runsDefinition(spec, container, task));
  const state = isSame === undefined ? "orphan" : isSame ? "adopted" : "changed";
  return { state, kind: "service", owner: specId };
}

export function adopt(core: Core, { tasks, agents, live }: Survivors): void {
  for (const [specId, ofSpec] of Map.groupBy(tasks, (task) => partsOf(task).specId)) {
    const spec = core.state.specs.get(specId);
    if (spec === undefined) continue;
    const launches = Map.groupBy(ofSpec, (task) => `${partsOf(task).instanceId} ${partsOf(task).number}`);
    const adopted = [...launches.values()].flatMap((launch) => adoptInstance(core, spec, launch) ?? []);
    if (adopted.length === 0) continue;
    if (usesCeph(spec.definition) && !hasMembers(spec)) stopFormerHolders(core, specId, live);
    // A definition that a user has just submitted says how many instances there should be.
    if (!ofSpec.some(({ isClaimed }) => isClaimed)) raiseInstanceCount(core, spec, live);
    // Surplus members stay here, because their own convergence stops them by number.
    if (!hasMembers(spec)) dropSurplus(core, specId, live);
  }
  for (const agent of agents) retainVolumes(core, agent);
}

/** A task id is `INSTANCE.CONTAINER.NUMBER`. */
function partsOf({ info }: Survivor) {
  const taskId = info.task_id.value;
  const instanceId = instanceIdOf(taskId) ?? "";
  const [container = "", number = ""] = taskId.slice(instanceId.length + 1).split(".");
  return { instanceId, specId: specIdOf(instanceId), container, number: Number(number) };
}

/** A path has no underscores. */
function specIdOf(instanceId: string): PathId {
  return `/${instanceId.slice(0, instanceId.lastIndexOf(".instance-")).replaceAll("_", "/")}`;
}

function storedVersionOf(core: Core, task: Survivor): RunSpec | undefined {
  return core.state.versions.get(partsOf(task).specId)?.get(variableOf(task, VERSION_VARIABLE) ?? "");
}

/** @returns undefined if the core knows this launch of the instance, or a later one */
function adoptInstance(core: Core, desired: RunSpec, launch: readonly Survivor[]): Instance | undefined {
  const [first] = launch;
  if (first === undefined) return undefined;
  const { instanceId: id, specId, number } = partsOf(first);
  const known = core.state.instances.get(id);
  const numbers = Object.values(known?.tasks ?? {}).map((task) => Number(task.id.split(".").at(-1)));
  if (numbers.some((each) => each >= number)) return undefined;
  const stored = storedVersionOf(core, first);
  const spec = stored ?? desired;
  const resources = [...(first.info.resources ?? []), ...(first.executor?.resources ?? [])];
  const { count } = splitCounter(number);
  const member = hasMembers(desired) ? Number(variableOf(first, MEMBER_VARIABLE)) : 0;
  const instance: Instance = {
    id,
    specId,
    ...(member > 0 && { member: { number: member, state: "existing" } }),
    specVersion: versionOf(spec),
    condition: "Running",
    goal: "Running",
    incarnation: Math.max(count, known?.incarnation ?? 0),
    ...(core.restore && { idBase: core.restore.counterBase }),
    since: core.wallMs,
    place: { ...placeOf(first.agent), volumes: localVolumesOf(resources) },
    tasks: Object.fromEntries(
      launch.map((task) => [partsOf(task).container, taskOf(spec, task, stored === undefined)]),
    ),
  };
  putInstance(core, instance);
  core.lastCallAt.delete(id);
  // The responses have the tasks' states, addresses and health.
  for (const task of activeTasks(instance)) core.reconciler.request(task);
  const isOutdated = launch.some((task) => task.isClaimed && classify(core, task).state === "changed");
  if (isOutdated) killInstance(core, instance, "Running", { cause: "update" });
  return instance;
}

function taskOf(spec: RunSpec, task: Survivor, isVersionLost: boolean): InstanceTask {
  const { info, launchedAt } = task;
  return {
    id: info.task_id.value,
    stagedAt: launchedAt,
    hostPorts: hostPortsOf(spec, task),
    ipAddresses: [],
    // It may be serving already, and a readiness check does not run again after it has passed.
    isReady: true,
    ...(isVersionLost ? { isVersionLost } : {}),
  };
}

/** A task's environment has its ports. */
function hostPortsOf(spec: RunSpec, task: Survivor): readonly number[] {
  const { container } = partsOf(task);
  const own = settingsOf(spec).containers.find(({ name = container }) => name === container);
  return (own?.ports ?? []).map(({ name = "", hostPort }, at) => {
    const variable = own?.name === undefined ? `PORT${at}` : `EP_HOST_${toVariableName(name)}`;
    return hostPort === undefined ? 0 : Number(variableOf(task, variable) ?? 0) || 0;
  });
}

/** Named volumes have no owner label. */
function localVolumesOf(resources: readonly Resource[]): readonly LocalVolume[] {
  return resources.flatMap((resource) => {
    const { persistence, volume } = resource.disk ?? {};
    if (persistence === undefined || ownerOf(resource) === undefined) return [];
    return { persistenceId: persistence.id, containerPath: volume?.container_path ?? "" };
  });
}

function isAlive(instance: Instance, live: ReadonlySet<string>): boolean {
  return Object.values(instance.tasks).some(({ id }) => live.has(id));
}

function wantedInstances(core: Core, specId: PathId): readonly Instance[] {
  return instancesOf(core, specId).filter(
    ({ goal, condition }) => goal === "Running" && condition !== "UnreachableInactive",
  );
}

/**
 * The latest launch has taken the Ceph volumes from the instances on other agents. If those counted as a scale-up, the
 * service would get a second writer on the new agent.
 */
function stopFormerHolders(core: Core, specId: PathId, live: ReadonlySet<string>): void {
  const launchedAt = ({ tasks }: Instance) => Object.values(tasks)[0]?.stagedAt ?? 0;
  const [latest, ...earlier] = wantedInstances(core, specId)
    .filter((each) => isAlive(each, live))
    .sort((a, b) => launchedAt(b) - launchedAt(a));
  for (const instance of earlier)
    if (instance.place?.agentId !== latest?.place?.agentId)
      retireInstance(core, instance, { cause: "superseded" });
}

/** The service was scaled up after the backup. */
function raiseInstanceCount(core: Core, spec: RunSpec, live: ReadonlySet<string>): void {
  const { id } = spec.definition;
  const running = wantedInstances(core, id).filter((each) => isAlive(each, live));
  const highest = maxOf(
    running.map(({ member }) => member?.number ?? running.length),
    0,
  );
  const count = isOnEveryAgent(spec) ? 1 : highest;
  // A rolling update that continues has both old and new instances.
  const isReplacing = core.progress.get(core.deploymentOf.get(id) ?? "")?.restarted.has(id) === true;
  if (count <= instanceCountOf(spec) || isReplacing) return;
  changeDesiredState(
    core,
    (desired) => ({ ...desired, specs: new Map(desired.specs).set(id, withInstanceCount(spec, count)) }),
    { force: true },
  );
}

/** Convergence takes the backup's instances for running, and would kill adopted ones instead. */
function dropSurplus(core: Core, specId: PathId, live: ReadonlySet<string>): void {
  const spec = core.state.specs.get(specId);
  if (spec === undefined) return;
  const wanted = wantedInstances(core, specId);
  const ended = wanted.filter((each) => !isAlive(each, live));
  const surplus = isOnEveryAgent(spec) ? ended.length : Math.max(0, wanted.length - instanceCountOf(spec));
  // Instances that have data are the last to go.
  ended.sort(
    (a, b) => Number(hasVolumes(a)) - Number(hasVolumes(b)) || Number(isIdle(b)) - Number(isIdle(a)),
  );
  for (const instance of ended.slice(0, surplus)) {
    if (hasVolumes(instance)) requeueOrRemove(core, { ...instance, goal: "Stopped" }, "Gone");
    else removeInstance(core, instance, "Gone");
  }
}

/** Volumes without an instance become retained volumes, which a service with the same path uses again. */
function retainVolumes(core: Core, agent: Offer): void {
  const own = (agent.resources ?? []).filter(
    (each) => ownerOf(each)?.frameworkId === agent.framework_id.value,
  );
  for (const [id, resources] of Map.groupBy(own, (each) => ownerOf(each)?.instanceId ?? "")) {
    const [first] = resources;
    const known = core.state.instances.get(id);
    if (first === undefined || (known !== undefined && (hasVolumes(known) || !isIdle(known)))) continue;
    const specId = specIdOf(id);
    const spec = core.state.specs.get(specId);
    putInstance(core, {
      id,
      specId,
      specVersion: spec === undefined ? "" : versionOf(spec),
      tasks: {},
      incarnation: Math.max(1, known?.incarnation ?? 0),
      condition: "Scheduled",
      goal: known?.goal ?? "Stopped",
      since: core.wallMs,
      ...(core.restore && { idBase: core.restore.counterBase }),
      volumeRole: roleOf(first),
      place: { ...placeOf(agent), volumes: localVolumesOf(resources) },
    });
  }
}
