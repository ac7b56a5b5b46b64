// The service list and details views, with instances, versions and deployments, read from the services framework's
// store. Their verdicts come from the code of the scheduler and of `tepui why`.

import type { DiagnosisReport } from "../../explain/causes/format.ts";
import { displayLabel } from "../../explain/causes/label.ts";
import { isTransient } from "../../explain/causes/model.ts";
import { serviceDiagnoser } from "../../explain/stores/diagnoses.ts";
import { siteStatusOf } from "../../explain/stores/route-causes.ts";
import {
  type Inflate,
  instancesBySpec,
  readRecord,
  readRecords,
} from "../../explain/stores/store-records.ts";
import { unplacedCount } from "../../explain/workloads/service.ts";
import { failuresOf, recordedStatusOf } from "../../frameworks/services/core/deployments/outcomes.ts";
import { rolledBackByStop, updates } from "../../frameworks/services/core/deployments/rollback-targets.ts";
import { type FailureState, hasFailureStreak } from "../../frameworks/services/core/instances/failures.ts";
import { isServing } from "../../frameworks/services/core/instances/serving.ts";
import { configVersionOf, instanceCountOf, versionOf } from "../../frameworks/services/core/run-spec.ts";
import { memberNameOf } from "../../frameworks/services/definitions/members.ts";
import type { Instance, RunSpec } from "../../frameworks/services/model.ts";
import type { StoredDeployment, Versions } from "../../frameworks/services/store/records.ts";
import { nameAmong } from "../../kernel/agents/name.ts";
import { asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { virtualAddressRows } from "./service-addresses.ts";

const STORE = "marathon";

export type ServiceRow = ReturnType<typeof serviceRow> & { readonly healthy: number };
export type ServiceDetail = NonNullable<ReturnType<typeof serviceDetail>>;
type Service = NonNullable<ReturnType<ReturnType<typeof serviceReader>>>;

/** The condition of an instance that is waiting for an offer. */
const WAITING = "Scheduled";
/** Causes that the instance counts would hide, or would misreport as a wait for resources. */
const FAILING: ReadonlySet<string | undefined> = new Set([
  "crash-loop",
  "image-pull",
  "launch-failure",
  "agent-unreachable",
  "volume-agent-absent",
]);

export function* serviceRows(state: ClusterState, inflate: Inflate): Generator<ServiceRow> {
  const rowOf = serviceRowReader(state, inflate);
  for (const id of serviceIds(state, inflate)) {
    const row = rowOf(id);
    if (row !== undefined) yield row;
  }
}

/** Only a service that lacks instances may wait, so the others are not diagnosed. */
export function* waitingServiceRows(state: ClusterState, inflate: Inflate): Generator<ServiceRow> {
  const serviceOf = serviceReader(state, inflate);
  let rowOf: ReturnType<typeof serviceRowReader> | undefined;
  for (const id of serviceIds(state, inflate)) {
    const service = serviceOf(id);
    if (service === undefined || countWaiting(service) === 0) continue;
    rowOf ??= serviceRowReader(state, inflate);
    const row = rowOf(id);
    if (row?.state === "waiting") yield row;
  }
}

export function* serviceIds(state: ClusterState, inflate: Inflate): Generator<string> {
  for (const [id] of readRecords(state, STORE, "wanted/", inflate)) yield id;
}

/** Returns the version that the service is meant to run. */
export function findSpec(state: ClusterState, id: string, inflate: Inflate) {
  return findVersion(state, id, readRecord(state, STORE, `wanted/${id}`, inflate), inflate);
}

export function findVersion(state: ClusterState, id: string, version: string | undefined, inflate: Inflate) {
  return readRecord(state, STORE, `spec/${id}@${version}`, inflate);
}

export function findInstance(state: ClusterState, id: string, inflate: Inflate) {
  return readRecord(state, STORE, `instance/${id}`, inflate);
}

/**
 * The store keeps the versions of a deleted service, and they are no part of a later service with its name.
 * @returns the versions of the latest service with this name, newest first, and the time at which its predecessor was deleted
 */
export function lifetimeOf(state: ClusterState, id: string, inflate: Inflate) {
  const all = [...readRecords(state, STORE, `spec/${id}@`, inflate)]
    .map(([, spec]) => spec)
    .sort((a, b) => (versionOf(a) < versionOf(b) ? 1 : -1));
  const latest = findSpec(state, id, inflate) ?? all[0];
  const since = latest && all.find((each) => each.deletedAt && each.deletedAt < versionOf(latest))?.deletedAt;
  return { versions: all.filter((each) => versionOf(each) > (since ?? "")), since };
}

/** @returns a function that returns a service's records, or undefined for an unknown service */
function serviceReader(state: ClusterState, inflate: Inflate) {
  const instances = instancesBySpec(state, inflate);
  const deployments = new Map<string, StoredDeployment>();
  for (const [, deployment] of readRecords(state, STORE, "deployment/", inflate))
    for (const { specId } of deployment.steps.flat()) deployments.set(specId, deployment);
  return (id: string) => {
    const spec = findSpec(state, id, inflate);
    return (
      spec && {
        spec,
        specAt: (version: string) => findVersion(state, id, version, inflate),
        instances: instances.get(id) ?? [],
        deployment: deployments.get(id),
        failure: readRecord(state, STORE, `failure/${id}`, inflate),
        delay: undefined,
      }
    );
  };
}

/** Reads the store once. @returns a function that returns a service's row, or undefined for an unknown service */
export function serviceRowReader(
  state: ClusterState,
  inflate: Inflate,
): (id: string) => ServiceRow | undefined {
  const serviceOf = serviceReader(state, inflate);
  const diagnose = serviceDiagnoser(state, inflate);
  return (id) => {
    const service = serviceOf(id);
    return (
      service && {
        ...serviceRow(service, diagnose(id)),
        healthy: countHealthy(state, service.instances, inflate),
      }
    );
  };
}

/** Counts the instances that may receive traffic. */
export function countHealthy(state: ClusterState, instances: readonly Instance[], inflate: Inflate): number {
  return instances.filter((each) => each.goal === "Running" && isInstanceServing(state, each, inflate))
    .length;
}

function serviceRow(service: Service, diagnosis: DiagnosisReport | undefined) {
  const { spec, instances, deployment } = service;
  const { id, role, version } = spec.definition;
  const cause = diagnosis?.causes.find((each) => !isTransient(each));
  const running = instances.filter(({ goal, condition }) => goal === "Running" && condition === "Running");
  const unhealthy = running.filter(isUnhealthy).length;
  const count = (wanted: string) => instances.filter(({ outcome }) => outcome === wanted).length;
  const wanted = Math.max(0, instanceCountOf(spec) - count("complete"));
  const canaries = diagnosis?.canaries;
  const waiting = countWaiting(service);
  const isDeploying = deployment !== undefined;
  const state =
    FAILING.has(cause?.kind) || count("failed") > 0
      ? "failing"
      : stateOf({ wanted, running: running.length, waiting, unhealthy, isDeploying });
  return {
    id,
    kind: spec.kind,
    runs: imageOrCommand(spec),
    state,
    /** What `tepui service ls` shows first, or else the state. */
    status: cause ? displayLabel(cause) : canaries?.isPaused ? "awaiting promotion" : state,
    cause: cause?.label ?? null,
    ...(canaries && { canaries }),
    wanted,
    running: diagnosis?.running ?? running.length,
    waiting,
    unhealthy,
    ...resourcesOf(spec),
    role,
    version,
  };
}

function countWaiting(service: Service): number {
  const live = service.instances.filter(({ goal }) => goal === "Running");
  return live.filter(({ condition }) => condition === WAITING).length + unplacedCount(service, live);
}

interface Counts {
  readonly wanted: number;
  readonly running: number;
  readonly waiting: number;
  readonly unhealthy: number;
  readonly isDeploying: boolean;
}

function stateOf({ wanted, running, waiting, unhealthy, isDeploying }: Counts): string {
  if (waiting > 0) return "waiting";
  if (isDeploying) return "deploying";
  if (unhealthy > 0) return "unhealthy";
  if (wanted === 0) return "stopped";
  return running >= wanted ? "running" : "starting";
}

function isUnhealthy({ tasks }: Instance): boolean {
  return Object.values(tasks).some(({ health }) => health?.isHealthy === false);
}

function resourcesOf({ kind, definition }: RunSpec) {
  if (kind === "app") return { cpus: definition.cpus, mem: definition.mem };
  const sum = (name: "cpus" | "mem") =>
    definition.containers.reduce((all, { resources }) => all + resources[name], 0);
  return { cpus: sum("cpus"), mem: sum("mem") };
}

function imageOrCommand({ kind, definition }: RunSpec): string {
  if (kind === "pod") return definition.containers.flatMap(({ image }) => image?.id ?? []).join(", ");
  return definition.container?.docker?.image ?? definition.cmd ?? definition.args?.join(" ") ?? "";
}

/** A service can have tens of thousands of instances. */
const INSTANCES_LISTED_MAX = 500;

/** Returns null for an unknown ID. */
export function serviceDetail(state: ClusterState, id: string, inflate: Inflate) {
  const service = serviceReader(state, inflate)(id);
  const row = serviceRowReader(state, inflate)(id);
  if (service === undefined || row === undefined) return null;
  const { spec, specAt, deployment, failure } = service;
  const frameworkId = readRecord(state, STORE, "framework", inflate);
  const hasNamedNetwork = spec.definition.networks?.some(({ name }) => name !== undefined) === true;
  const instances = service.instances
    .toSorted((a, b) => (a.member?.number ?? 0) - (b.member?.number ?? 0))
    .map((each) => withAgentState(state, each))
    .map((each) => ({
      ...instanceRow(each),
      isServing: isInstanceServing(state, each, inflate),
      /** Scaling makes a new version, but replaces no instance. */
      isCurrent: configVersionOf(specAt(each.specVersion) ?? spec) === configVersionOf(spec),
    }));
  // Between two crashes, an instance runs and may even pass its checks.
  const isCrashing = hasFailureStreak(failureStateOf(state, inflate), spec);
  const updated = instances.filter(
    (each) => each.isCurrent && each.state === "running" && each.isServing && !(isCrashing && each.restarts),
  );
  return {
    ...row,
    frameworkId: frameworkId ?? null,
    hasNamedNetwork,
    hosts: siteStatusOf(state, id)?.hosts ?? [],
    virtualAddresses: virtualAddressRows(
      state,
      { id, frameworkId: frameworkId ?? "", hasNamedNetwork },
      instances.flatMap(({ taskIds }) => taskIds),
    ),
    instances: listed(instances),
    updated: updated.length,
    notShown: Math.max(0, instances.length - INSTANCES_LISTED_MAX),
    deployments: deployment === undefined ? [] : [deploymentRow(state, deployment, id, inflate)],
    versions: lifetimeOf(state, id, inflate).versions.map(versionRow),
    lastFailure: failure ?? null,
  };
}

/** If the list must be truncated, unhealthy and non-running instances come first. */
function listed<Row extends ReturnType<typeof instanceRow>>(rows: readonly Row[]): readonly Row[] {
  if (rows.length <= INSTANCES_LISTED_MAX) return rows;
  const isOk = ({ state, isHealthy }: Row): boolean => state === "running" && isHealthy !== false;
  return rows.toSorted((a, b) => Number(isOk(a)) - Number(isOk(b))).slice(0, INSTANCES_LISTED_MAX);
}

/** Whether the instance runs and has passed all health and readiness checks of its version. */
function isInstanceServing(state: ClusterState, instance: Instance, inflate: Inflate): boolean {
  const spec = findVersion(state, instance.specId, instance.specVersion, inflate);
  return spec === undefined || isServing(spec, instance);
}

/** The scheduler learns of a lost agent later than the master does; until then its record of the instance is stale. */
function withAgentState({ agents }: ClusterState, instance: Instance): Instance {
  const { place, condition, tasks } = instance;
  if (place === undefined || condition === WAITING) return instance;
  if (agents.get(asId(place.agentId))?.connection.kind === "connected") return instance;
  const unchecked = Object.entries(tasks).map(([name, { health: _, ...task }]) => [name, task]);
  return { ...instance, condition: "Unreachable", tasks: Object.fromEntries(unchecked) };
}

function instanceRow(instance: Instance) {
  const { id, condition, goal, since, place, tasks, specVersion, incarnation } = instance;
  const all = Object.values(tasks);
  const health = all.flatMap((task) => (task.health === undefined ? [] : [task.health.isHealthy]));
  return {
    id,
    ...(instance.member && { member: memberNameOf(instance.specId, instance.member.number) }),
    state: goal === "Running" ? condition.toLowerCase() : "ending",
    since,
    host: place?.host ?? null,
    agentName: nameAmong(place?.attributes),
    agentId: place?.agentId ?? null,
    hostPorts: all.flatMap(({ hostPorts }) => hostPorts.filter((port) => port > 0)),
    ip: all[0]?.ipAddresses[0]?.ipAddress ?? null,
    version: specVersion,
    restarts: Math.max(0, incarnation - 1),
    taskIds: all.map((task) => task.id),
    isHealthy: health.length === 0 ? null : health.every(Boolean),
    message: all.find(({ message = "" }) => message !== "")?.message ?? null,
  };
}

/** The store in the form in which the scheduler judges failures. */
function failureStateOf(state: ClusterState, inflate: Inflate): FailureState {
  const instances = instancesBySpec(state, inflate);
  return {
    lastFailures: { get: (id) => readRecord(state, STORE, `failure/${id}`, inflate) },
    versions: { get: (id) => new Map(readRecords(state, STORE, `spec/${id}@`, inflate)) },
    instances: { get: (id) => findInstance(state, id, inflate) },
    instancesOf: { get: (id) => new Set(instances.get(id)?.map((each) => each.id)) },
  };
}

function deploymentRow(state: ClusterState, stored: StoredDeployment, serviceId: string, inflate: Inflate) {
  const specsOf = (versions: Versions) =>
    new Map(Object.entries(versions).map(([id, each]) => [id, findVersion(state, id, each ?? "", inflate)]));
  const deployment = { ...stored, before: specsOf(stored.before), after: specsOf(stored.after) };
  const { id, steps, step, startedAt, releases = {} } = deployment;
  const failures = failuresOf(failureStateOf(state, inflate), deployment);
  const failing = failures.has(serviceId) ? serviceId : [...failures.keys()][0];
  return {
    id,
    startedAt,
    step: step + 1,
    steps: steps.length,
    actions: steps[step] ?? [],
    /** Set if the new instances of this service, or else of another one, keep exiting. */
    ...(failing && { failure: { service: failing, message: failures.get(failing)?.message ?? "" } }),
    /** It only changes the service's count, so the service has no version to roll back. */
    isScaling: !updates(deployment, serviceId),
    services: deployment.after.size,
    /** The services whose release step has not succeeded yet. */
    awaitedReleases: Object.keys(releases),
    rolledBackByStop: rolledBackByStop(deployment),
  };
}

function versionRow(spec: RunSpec) {
  const { wasHealthy, lastDeployment } = spec;
  return {
    version: versionOf(spec),
    ...(wasHealthy === true ? { wasHealthy } : {}),
    ...(lastDeployment && { outcome: recordedStatusOf(spec), reason: lastDeployment.reason }),
    runs: imageOrCommand(spec),
    wanted: instanceCountOf(spec),
    ...resourcesOf(spec),
  };
}
