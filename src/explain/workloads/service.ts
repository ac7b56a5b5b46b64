// Diagnoses a service from the records that its scheduler persists. The injected environment supplies the cluster's
// state.

import { canaryStatusOf } from "../../frameworks/services/canary-status.ts";
import { canaryCountOf } from "../../frameworks/services/core/canary-policy.ts";
import { isServing } from "../../frameworks/services/core/instances/serving.ts";
import { holdsStorage } from "../../frameworks/services/core/instances/writers.ts";
import { isPeerMember, memberSpecOf } from "../../frameworks/services/core/members/member-spec.ts";
import { hasEnded, restartPolicyOf, runsAtMostOnce } from "../../frameworks/services/core/restart-policy.ts";
import {
  configVersionOf,
  hasHealthChecks,
  healthChecksOf,
  instanceCountOf,
  isOnEveryAgent,
  isPinned,
  stopsFirst,
  unreachableTimeoutsOf,
} from "../../frameworks/services/core/run-spec.ts";
import { settingsOf } from "../../frameworks/services/core/settings/settings.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { exclusiveStorageOf } from "../../frameworks/services/definitions/mounted-volumes.ts";
import type { Instance, RunSpec } from "../../frameworks/services/model.ts";
import { describeInstance } from "../../frameworks/services/placement/demand.ts";
import { countsLeavingPeers, peersAmong } from "../../frameworks/services/placement/spec-constraints.ts";
import { agentOfPlace } from "../../frameworks/shared/placement/place.ts";
import { hostRefOf, shownName } from "../../kernel/agents/name.ts";
import { partition } from "../../kernel/lists.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { matchRegex } from "../../placement/constraints/regex.ts";
import { isOnRootDisk, selectDisks } from "../../placement/disks.ts";
import { failureCause } from "../causes/failure.ts";
import { type Cause, type Diagnosis, isTransient, relevantCauses } from "../causes/model.ts";
import type { Environment, WaitingTask } from "./environment.ts";
import { absentWriterCause, dataHostCauses } from "./named-volumes.ts";
import { awaitedReleases, blockedUpdateCause, releaseCauses } from "./rollout.ts";
import type { ServiceRecords } from "./service-records.ts";

type PlacedService = Pick<ServiceRecords, "spec" | "specAt" | "instances">;

export function diagnoseService(service: ServiceRecords, environment: Environment): Diagnosis {
  const { spec, instances } = service;
  const live = instances.filter(({ goal }) => goal === "Running");
  const lost = live.filter((each) => each.condition !== "Scheduled" && absenceOf(each, environment) !== null);
  const lostIds = new Set(lost.map(({ id }) => id));
  const present = live.filter(({ id }) => !lostIds.has(id));
  const running = present.filter(({ condition }) => condition === "Running");
  const failures = instanceCountOf(spec) === 0 ? [] : failureCauses(service, live);
  const starting = present.filter(({ condition }) => STARTING.has(condition));
  const hold = service.deployment?.held?.[spec.definition.id];
  const writers = instances.filter((each) => holdsStorage(each, service.specAt(each.specVersion), spec));
  const absentWriters = writers.filter((each) => absenceOf(each, environment) !== null);
  const hasAllWriters = writers.length > 0 && writers.length >= instanceCountOf(spec);
  const pending = hasAllWriters ? [] : pendingCauses(service, live, environment);
  const isNew = (each: Instance) => isCurrent(service, each.specVersion);
  const blocked = isInLaterStep(service)
    ? undefined
    : blockedUpdateCause(service, isNew, pending, environment);
  const causes = relevantCauses([
    ...releaseCauses(service, environment),
    ...(hold === undefined ? [] : [{ kind: "update-held", message: hold.reason } as const]),
    ...dependencyCauses(service, environment),
    ...drainCauses(service, present, environment),
    ...absenceCauses(spec, [...new Set([...lost, ...absentWriters])], environment),
    ...writers.flatMap((each) => writerCauses(service, each, environment)),
    // A process that crashes also fails its checks.
    ...(failures.length > 0 ? failures : checkCauses(service, running)),
    ...(blocked === undefined ? pending : [blocked]),
    ...starting.flatMap(({ place }) => environment.launchDelays?.(place?.agentId) ?? []),
    ...(starting.length === 0 ? [] : [{ kind: "starting", count: starting.length } as const]),
  ]);
  const completed = instances.filter(({ outcome }) => outcome === "complete").length;
  const wanted = isOnEveryAgent(spec) ? null : Math.max(0, instanceCountOf(spec) - completed);
  const canaries = canaryStatusOf(service);
  const isUnexplained = causes.length === 0 && running.length < (wanted ?? 0);
  return {
    kind: "service",
    name: spec.definition.id,
    wanted,
    running: running.length,
    causes: isUnexplained ? stoppingCauses(instances) : causes,
    ...(canaries && { canaries }),
  };
}

function stoppingCauses(instances: readonly Instance[]): readonly Cause[] {
  const count = instances.filter(
    ({ goal, condition }) => goal !== "Running" && (condition === "Running" || condition === "Killing"),
  ).length;
  return count === 0 ? [] : [{ kind: "stopping", count }];
}

export const STARTING: ReadonlySet<string> = new Set(["Provisioned", "Staging", "Starting"]);

/** Whether the service's deployment is still at an earlier step, such as that of its dependencies, or at a release step. */
function isInLaterStep(service: ServiceRecords): boolean {
  const { spec, deployment } = service;
  if (awaitedReleases(service).length > 0) return true;
  const steps = deployment?.steps.slice(deployment.step) ?? [];
  return steps.findIndex((step) => step.some(({ specId }) => specId === spec.definition.id)) > 0;
}

function dependencyCauses(service: ServiceRecords, { awaited }: Environment): readonly Cause[] {
  if (service.deployment === undefined || !isInLaterStep(service) || awaitedReleases(service).length > 0)
    return [];
  const services = awaited?.(service.deployment) ?? [];
  return services.length === 0 ? [] : [{ kind: "dependency", services }];
}

function absenceOf({ place }: Instance, { absence }: Environment) {
  return place === undefined ? null : absence(agentOfPlace(place));
}

function absenceCauses(spec: RunSpec, lost: readonly Instance[], environment: Environment): readonly Cause[] {
  const taskIds = lost.flatMap(({ tasks }) => Object.values(tasks).map(({ id }) => id));
  return lost.flatMap((instance) => {
    const agent = absenceOf(instance, environment);
    const kind =
      isResident(instance) || settingsOf(spec).namedVolumes.length > 0
        ? "volume-agent-absent"
        : "agent-unreachable";
    return agent === null ? [] : [{ kind, agent, taskIds }];
  });
}

function writerCauses(
  { specAt }: PlacedService,
  writer: Instance,
  environment: Environment,
): readonly Cause[] {
  const spec = specAt(writer.specVersion);
  const isAbsent = writer.condition === "Unreachable" || absenceOf(writer, environment) !== null;
  if (!isAbsent || spec === undefined || isPinned(spec) || unreachableTimeoutsOf(spec) !== undefined)
    return [];
  const [volume] = exclusiveStorageOf(spec.definition);
  return volume === undefined || writer.place === undefined
    ? []
    : [absentWriterCause(volume, agentOfPlace(writer.place))];
}

function isResident({ place }: Instance): boolean {
  return (place?.volumes?.length ?? 0) > 0;
}

function isCurrent({ spec, specAt }: PlacedService, version: string): boolean {
  if (version === spec.definition.version) return true;
  const versionSpec = specAt(version);
  return versionSpec !== undefined && configVersionOf(versionSpec) === configVersionOf(spec);
}

function failureCauses(service: ServiceRecords, live: readonly Instance[]): readonly Cause[] {
  const { failure, delay, spec } = service;
  if (failure === undefined || !isCurrent(service, failure.specVersion)) return [];
  const { taskId: id, state, message, streak } = failure;
  const instance = live.find((each) => each.id === instanceIdOf(id));
  const isWaiting = instance?.condition === "Scheduled";
  // Older releases recorded no streak.
  const count = streak?.count ?? Number(isWaiting && (state === "TASK_FAILED" || state === "TASK_ERROR"));
  const { outcome } = service.instances.find((each) => each.id === instanceIdOf(id)) ?? {};
  const hasRecovered = instance === undefined ? outcome === undefined : isServing(spec, instance);
  if (count === 0 || outcome === "complete" || (count === 1 && hasRecovered)) return [];
  if (state === "TASK_KILLED")
    return [{ kind: "health-check", check: healthCheckText(spec), message, restarts: count, taskId: id }];
  const nextAttemptAt = isWaiting ? (delay?.until ?? null) : null;
  const restarts = count - Number(isWaiting || outcome !== undefined);
  const earlier = streak?.hosts && { earlierHosts: streak.hosts };
  const cause = failureCause(failure, {
    restarts,
    nextAttemptAt,
    task: { id, ...hostRefOf(failure) },
    ...earlier,
  });
  // A running instance may crash again, but it proves that the launch works now.
  return cause.kind !== "crash-loop" && hasLaunched(service, live) ? [] : [cause];
}

/** Whether the current version is running, and none of its instances still has to be launched. */
function hasLaunched(service: ServiceRecords, live: readonly Instance[]): boolean {
  const conditions = live
    .filter(({ specVersion }) => isCurrent(service, specVersion))
    .map(({ condition }) => condition);
  return (
    conditions.includes("Running") && !conditions.some((each) => each === "Scheduled" || STARTING.has(each))
  );
}

function checkCauses(service: ServiceRecords, running: readonly Instance[]): readonly Cause[] {
  return running.flatMap((instance): readonly Cause[] => {
    const spec = service.specAt(instance.specVersion);
    if (spec === undefined || isServing(spec, instance)) return [];
    const tasks = Object.values(instance.tasks);
    const failing = tasks.find(({ health }) => health?.isHealthy === false);
    const isHealthy = tasks.every(
      ({ health, hasImageCheck = false }) =>
        health?.isHealthy === true || !(hasImageCheck || hasHealthChecks(spec)),
    );
    if (isHealthy) return [{ kind: "readiness-check", check: readinessCheckText(spec) }];
    const message = failing && (failing.health?.lastFailureCause ?? failing.message ?? "no details");
    return [
      {
        kind: "health-check",
        check: healthCheckText(spec),
        message: message ?? null,
        restarts: 0,
        taskId: (failing ?? tasks[0])?.id,
      },
    ];
  });
}

function healthCheckText(spec: RunSpec): string {
  const checks = healthChecksOf(spec).map(({ protocol = "HTTP", path, command }) =>
    `${protocol} ${command?.value ?? (protocol.includes("HTTP") ? (path ?? "/") : "")}`.trim(),
  );
  return checks.join(", ") || `the health check of ${spec.kind === "app" ? "the image" : "a container"}`;
}

function readinessCheckText(spec: RunSpec): string {
  const checks = settingsOf(spec).readinessChecks;
  return checks.map(({ protocol = "HTTP", path = "/" }) => `${protocol} ${path}`).join(", ");
}

/** Interchangeable instances share their causes. */
function pendingCauses(
  service: ServiceRecords,
  live: readonly Instance[],
  environment: Environment,
): readonly Cause[] {
  if (settingsOf(service.spec).hasMembers) return pendingMemberCauses(service, live, environment);
  const [waiting, [repair]] = partition(
    live.filter(({ condition }) => condition === "Scheduled"),
    (each) => isResident(each) || isCurrent(service, each.specVersion),
  );
  const residents = waiting.filter(isResident);
  const isMissing = waiting.length > residents.length || unplacedCount(service, live) > 0;
  const causes = [...residents, ...(isMissing ? [undefined] : [])].flatMap(
    (resident): Cause | readonly Cause[] => {
      const agent = resident === undefined ? null : absenceOf(resident, environment);
      return agent === null
        ? environment.placement(taskOf(service, resident))
        : { kind: "volume-agent-absent", agent, taskIds: [] };
    },
  );
  const version = repair?.specVersion ?? unplacedStableVersion(service, live);
  if (version === undefined)
    return causes.every(isTransient) ? causes : [...dataHostCauses(service.spec), ...causes];
  const spec = service.specAt(version) ?? service.spec;
  return [...causes, ...environment.placement(taskOf({ ...service, spec }, undefined))];
}

/** Each member has its own volumes, and is persisted before it is placed. */
function pendingMemberCauses(
  service: ServiceRecords,
  live: readonly Instance[],
  environment: Environment,
): readonly Cause[] {
  return live
    .filter(({ condition, member }) => condition === "Scheduled" && member?.state !== "replacing")
    .flatMap(({ specVersion, member }) => {
      const spec = memberSpecOf(service.specAt(specVersion) ?? service.spec, member);
      return environment.placement(taskOf({ ...service, spec }, undefined));
    });
}

/** How many instances of the current version should run now. */
function dueCountOf({ spec, deployment }: ServiceRecords): number {
  return deployment?.canaries?.[spec.definition.id] === undefined
    ? instanceCountOf(spec)
    : canaryCountOf(spec);
}

/** Like any instance, one of the stable version shows only as a shortfall until it is placed. */
function unplacedStableVersion(service: ServiceRecords, live: readonly Instance[]): string | undefined {
  const { spec, deployment, specAt } = service;
  const { id } = spec.definition;
  const version = deployment?.canaries?.[id]?.stableVersion;
  const stable = specAt(version ?? "");
  if (stable === undefined) return undefined;
  const isScaled = spec.definition.version !== configVersionOf(spec);
  const count = instanceCountOf(isScaled ? spec : stable) - (deployment?.ended?.[id] ?? 0);
  const old = live.filter(
    (each) => each.condition !== "UnreachableInactive" && !isCurrent(service, each.specVersion),
  );
  return old.length < Math.min(count, instanceCountOf(spec)) ? version : undefined;
}

/** An instance that has never been placed is not persisted, so it shows only as a shortfall. */
export function unplacedCount(service: ServiceRecords, live: readonly Instance[]): number {
  const { spec, deployment, instances } = service;
  const { concurrency = Infinity } = restartPolicyOf(spec) ?? {};
  const count = Math.min(dueCountOf(service) - instances.filter(hasEnded).length, concurrency);
  if (isInLaterStep(service) || deployment?.held?.[spec.definition.id] !== undefined) return 0;
  if (isOnEveryAgent(spec)) return Number(count > 0 && live.length === 0);
  const action = deployment?.steps[deployment.step]?.find(({ specId }) => specId === spec.definition.id);
  const active = live.filter(({ condition }) => condition !== "UnreachableInactive");
  if (action?.action.startsWith("Restart") !== true) return Math.max(0, count - active.length);
  const current = active.filter(({ specVersion }) => isCurrent(service, specVersion));
  // A rolling update launches more instances only after the new ones are ready and the old ones have exited.
  const isPaused = live.length < instances.length || current.some((each) => !isServing(spec, each));
  return isPaused ? 0 : Math.max(0, count - current.length);
}

/** The replacement of an instance that leaves its agent is not persisted until it is placed. */
function drainCauses(
  service: PlacedService,
  present: readonly Instance[],
  environment: Environment,
): readonly Cause[] {
  const canMove = !isPinned(service.spec) && !isOnEveryAgent(service.spec);
  const [leaving, staying] = partition(
    present.filter(({ condition }) => condition === "Running" || STARTING.has(condition)),
    ({ place }) =>
      place?.isDraining === true || (canMove && environment.hasMaintenance?.(place?.agentId ?? "") === true),
  );
  const [first] = leaving;
  if (first === undefined) return [];
  const hosts = [...new Set(leaving.map(({ place }) => shownName(agentOfPlace(place))))].join(", ");
  const subject = `${formatCount(leaving.length, "instance")} must leave ${hosts}${first.place?.isDraining ? "" : " for its maintenance"}`;
  if (runsAtMostOnce(service.spec))
    return [{ kind: "draining", message: `${subject}, and the restart policy allows no replacement` }];
  const ofVersion = { ...service, spec: service.specAt(first.specVersion) ?? service.spec };
  const isPlaced =
    staying.filter((each) => isCurrent(ofVersion, each.specVersion)).length >= instanceCountOf(service.spec);
  return [
    { kind: "draining", message: `${subject}, and no replacement is ready yet` },
    ...(isPlaced ? [] : environment.placement(replacementTask(ofVersion, leaving))),
  ];
}

/** Returns the task that replaces one of the instances that leave their agents. */
export function replacementTask(service: PlacedService, leaving: readonly Instance[]): WaitingTask {
  const { spec, instances } = service;
  const peers =
    countsLeavingPeers(spec) && !stopsFirst(spec)
      ? instances
      : instances.filter((each) => !leaving.includes(each));
  return taskOf({ ...service, instances: peers }, undefined);
}

function taskOf(service: PlacedService, resident: Instance | undefined): WaitingTask {
  const { spec, instances } = service;
  const isPeer = (each: Instance) =>
    each !== resident &&
    (each.condition !== "Scheduled" || isResident(each)) &&
    each.condition !== "UnreachableInactive" &&
    isCurrent(service, each.specVersion);
  const peers = peersAmong(
    spec,
    instances.filter((each) => isPeerMember(spec, each) ?? isPeer(each)),
  );
  const volumes = resident === undefined ? settingsOf(spec).persistentVolumes.map(({ info }) => info) : [];
  const otherDisks = volumes.filter((each) => !isOnRootDisk(each, matchRegex));
  return {
    demand: {
      ...describeInstance(spec, undefined, resident !== undefined),
      ...(resident?.place && { agentId: resident.place.agentId, reservationOwner: resident.id }),
    },
    check(site, total) {
      const disks = selectDisks(otherDisks, total, matchRegex);
      return peers.check(site) ?? (disks.ok ? null : disks.error);
    },
  };
}
