// The problems of frameworks: their absence and failures, full stores and limits, unused grants and idle GPUs.

import { isStoreFull, storeWarningOf } from "../../frameworks/kubernetes/core/summary.ts";
import { FAULTS, FAULTS_KEY, type Fault } from "../../frameworks/runtime/faults.ts";
import { FAULT_CHARACTERS_MAX, SET_ASIDE_MAX } from "../../frameworks/runtime/limits.ts";
import { describeRecord, tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { asMillis } from "../../kernel/ids.ts";
import { FILL_RATIO_WARNING } from "../../kernel/retention/fill.ts";
import { shellWord } from "../../kernel/text/shell-word.ts";
import { kubernetesStoreUsage } from "../../state/built-in/objects.ts";
import { builtInPrincipalOf, isBuiltInStore } from "../../state/built-in/principal.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { avoidedBy, unusedGrantsOf } from "../../state/scheduling/demand/unused-grants.ts";
import type { Store } from "../../state/stores.ts";
import { isFull, storeIdOf } from "../../state/stores.ts";
import { isMemberState } from "../../state/visibility/hidden-roles.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { idleGpusText } from "../causes/texts.ts";
import type { BuiltInFramework } from "../health/built-in.ts";
import { clusterCapacities, namespaceCapacities } from "../health/capacities.ts";
import { idleGpuTasks } from "../health/idle-gpus.ts";
import { visibleDemands } from "../queue/report.ts";
import { unusedGrantsText } from "../queue/unused-grants.ts";
import { unreadableIn } from "../stores/unreadable-records.ts";
import type { Problem, ProblemKind } from "./problem.ts";
import { problem } from "./problem.ts";

export function frameworkProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  return [
    ...unreadableProblems(state),
    ...faultProblems(state, wallMs),
    ...secondServicesProblems(state),
    ...unusedGrantProblems(state, wallMs),
    ...fullStoreProblems(state),
    ...kubernetesStoreProblems(state),
    ...capacityProblems(state),
    ...idleGpuProblems(state),
  ];
}

/** If the services are down and no other framework is connected, so is the process that runs them all: one problem. */
export function schedulerProblems(
  down: readonly BuiltInFramework[],
  isAnyConnected: boolean,
): readonly Problem[] {
  const primary = isAnyConnected
    ? undefined
    : down.find(({ framework }) => framework.spec.name === SERVICES_FRAMEWORK);
  return (primary === undefined ? down : [primary]).map(({ framework: { id, spec }, downSince }) => {
    const text =
      primary === undefined
        ? `The built-in framework ${spec.name} is disconnected: nothing starts or restarts its tasks`
        : "The services process is down: nothing restarts failed instances or starts jobs";
    return problem("scheduler-down", text, { id, ...(downSince !== null && { since: downSince }) });
  });
}

function faultProblems({ stores }: ClusterState, wallMs: number): readonly Problem[] {
  return [...stores.all.values()].flatMap(({ name: framework, entries }) => {
    const record = tryDecode(FAULTS, entries.get(FAULTS_KEY)?.value);
    if (record?.last === undefined) return [];
    const { last, setAside } = record;
    const describe = (kind: ProblemKind, { at, error }: Fault, predicate: string) =>
      problem(kind, `Framework ${framework} ${predicate}: ${error.slice(0, FAULT_CHARACTERS_MAX)}`, {
        since: at,
      });
    const isRecent = Math.abs(wallMs - last.at) < last.until - last.at;
    const isUnreported = isRecent && !setAside.some(({ name }) => name === last.name);
    const cause = last.name === undefined ? "" : ` on ${last.name}`;
    return [
      ...(isUnreported ? [describe("framework-failed", last, `failed${cause} and restarted`)] : []),
      ...setAside
        .slice(0, SET_ASIDE_MAX)
        .map((each) => describe("set-aside", each, `has set aside ${each.name} until its process restarts`)),
    ];
  });
}

function fullStoreProblems({ stores }: ClusterState): readonly Problem[] {
  const owners = new Set([...stores.all.values()].map(({ owner }) => owner));
  return [...owners]
    .filter((owner) => isFull(stores, owner))
    .map((owner) => {
      const text = `The stores of ${owner === "" ? "anonymous clients" : owner} are full: new work is refused until something is deleted.`;
      return problem("store-full", text);
    });
}

/** A member sees only the limits of the member's namespaces. */
function capacityProblems(state: ClusterState): readonly Problem[] {
  const whole = unfilteredState(state);
  const all = [
    ...(isMemberState(state) ? [] : clusterCapacities(whole)),
    ...[...state.namespaces.values()].flatMap((namespace) => namespaceCapacities(whole, namespace)),
  ];
  return all
    .filter(({ used, maximum }) => used >= maximum * FILL_RATIO_WARNING)
    .map(({ limit, namespace, used, maximum, remedy }) => {
      const subject = namespace === undefined ? "The cluster" : `Namespace ${namespace}`;
      const text = `${subject} uses ${Math.floor((100 * used) / maximum)}% of its limit ${limit}. ${remedy}.`;
      return problem("nearly-full", text);
    });
}

function kubernetesStoreProblems(state: ClusterState): readonly Problem[] {
  return kubernetesStoreUsage(state).flatMap(({ name: id, ...store }) => {
    const warning = storeWarningOf(store);
    if (warning === null) return [];
    const text = `The store of Kubernetes ${id} ${warning}.`;
    const severity = isStoreFull(store) ? "critical" : "warning";
    return problem("kubernetes-store-full", text, { severity, id });
  });
}

/** A services process with another principal starts with empty stores, and no view shows its services. */
function secondServicesProblems(state: ClusterState): readonly Problem[] {
  return [...state.frameworks.values()].flatMap(({ id, spec: { name, principal, isNamesake } }) => {
    const hasStore = state.stores.all.has(storeIdOf({ owner: principal ?? "", name }));
    if (name !== SERVICES_FRAMEWORK || isNamesake !== true || !hasStore) return [];
    const text = `A services process runs as the principal ${principal}, so it counts as an ordinary framework: the built-in frameworks have the principal ${builtInPrincipalOf(state)}.`;
    return problem("second-services", text, { id });
  });
}

/** Lists only work that still waits. The runs of one job are one problem. */
function unusedGrantProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  const whole = unfilteredState(state);
  const now = asMillis(state.time + Math.max(0, wallMs - state.wall));
  const texts = [...whole.preemption.statements.keys()].flatMap((frameworkId) =>
    visibleDemands(state, frameworkId).flatMap((demand) => {
      const text = unusedGrantsText(state, avoidedBy(whole, unusedGrantsOf(whole, frameworkId), demand, now));
      if (text === undefined) return [];
      return `${demand.name || "A task"} of role ${demand.role} waits: ${text}.`;
    }),
  );
  return [...new Set(texts)].map((text) => problem("grant-unused", text));
}

/** The state has only the tasks that the reader may view, so a member gets the notices of their own namespaces. */
function idleGpuProblems(state: ClusterState): readonly Problem[] {
  return idleGpuTasks(state).map(({ framework, task, count }) => {
    const workload = workloadOf(state, framework, task);
    const subject =
      workload === undefined ? `Task ${task.id}` : `A task of ${workload.kind} ${workload.path.slice(1)}`;
    const text = `${subject} ${idleGpusText(nameOfAgent(state, task.agentId), count)}. Stop it, or request fewer GPUs`;
    return problem("gpus-idle", text);
  });
}

/** Any client can report such records in its own store, so only those of the built-in frameworks are critical. */
function unreadableProblems(state: ClusterState): readonly Problem[] {
  return [...state.stores.all.values()].flatMap((store) =>
    unreadableIn(store).map(({ key, reason, owners }) => {
      const cause = describeRecord(store.name, { key, reason: reason.slice(0, FAULT_CHARACTERS_MAX) });
      const names = owners?.join(", ").slice(0, FAULT_CHARACTERS_MAX) || "some of its work";
      const effect = owners === undefined ? "is suspended" : `has quarantined ${names}`;
      const remedy = `run a release that reads the record, or correct it with ${putCommand(store, key)}`;
      const text = `Framework ${store.name} ${effect}, because ${cause}; its tasks keep running: ${remedy}.`;
      const severity = isBuiltInStore(state, store) ? "critical" : "warning";
      return problem("unreadable-record", text, { severity });
    }),
  );
}

function putCommand({ name, owner, entries }: Store, key: string): string {
  const flags = [
    ...(owner === "" ? [] : ["--owner", owner]),
    ...(entries.get(key)?.secret ? ["--secret"] : []),
  ];
  return `tepui store put ${[name, key, ...flags].map(shellWord).join(" ")}`;
}
