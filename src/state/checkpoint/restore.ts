// Restores a state from snapshot units: the inverse of units.ts. The file's checksum protects the units' contents, so
// they are not validated here, but units that are out of order cause an error.

import { emptyCapabilityCounts } from "../../allocator/capabilities.ts";
import { detachString } from "../../kernel/detach-string.ts";
import type { ExecutorId, FrameworkId, TaskId } from "../../kernel/ids.ts";
import { ledgerReaders } from "../accounting/snapshot.ts";
import { conditionKey } from "../health/conditions.ts";
import type { RecordedCondition } from "../health/types.ts";
import { imageReader } from "../images/snapshot.ts";
import type {
  AccessToken,
  Agent,
  ClusterState,
  Executor,
  FinishedOperation,
  Framework,
  KnownCertificate,
  Offer,
  RevokedCertificate,
  Task,
} from "../model.ts";
import type { NamedVolume } from "../named-volumes/types.ts";
import { countExecutor, countTask } from "../namespaces/held.ts";
import { namespaceReaders } from "../namespaces/snapshot.ts";
import { networkReaders } from "../network/snapshot.ts";
import { setPair } from "../pairs.ts";
import { type RecordedPolicy, withChanges } from "../policy.ts";
import { preemptionReaders } from "../scheduling/log/snapshot.ts";
import { allocatorReaders } from "./allocator-restore.ts";
import { addEntries, addKeys, type Draft, type Entries, requireParent, type UnitReader } from "./draft.ts";
import { storeReaders } from "./store-units.ts";
import { TAGS } from "./unit.ts";

/** @throws TypeError if the unit is unknown or out of order */
export function addUnit(draft: Draft, tag: unknown, value: unknown): void {
  const reader = typeof tag === "number" ? readers.get(tag) : undefined;
  if (reader === undefined)
    throw new TypeError(`the snapshot contains a unit with the unknown tag ${String(tag)}`);
  reader(draft, value as never);
}

const readers: ReadonlyMap<number, UnitReader> = new Map<number, UnitReader>([
  [TAGS.head, readHead],
  [
    TAGS.absentFrameworks,
    ({ state }, list: Entries<never, never>) => addEntries(state.absentFrameworks, list),
  ],
  [TAGS.absentAgents, ({ state }, list: Entries<never, never>) => addEntries(state.absentAgents, list)],
  [TAGS.goneAgents, ({ state }, list: Entries<never, never>) => addEntries(state.goneAgents, list)],
  [TAGS.weights, ({ state }, list: Entries<never, never>) => addEntries(state.weights, list)],
  [TAGS.policy, ({ state }, changes: RecordedPolicy) => setPolicy(state, changes)],
  [TAGS.whitelist, addHosts],
  [TAGS.offers, addOffers],
  [TAGS.operations, addOperations],
  [TAGS.tokens, ({ state }, list: readonly AccessToken[]) => addById(state.tokens, list)],
  [TAGS.certificates, ({ state }, list: readonly KnownCertificate[]) => addById(state.certificates, list)],
  [
    TAGS.revokedCertificates,
    ({ state }, list: readonly RevokedCertificate[]) => addById(state.revokedCertificates, list),
  ],
  [TAGS.framework, (draft, head: Framework) => addFramework(draft, draft.state.frameworks, head)],
  [
    TAGS.completedFramework,
    (draft, head: Framework) => addFramework(draft, draft.state.completedFrameworks, head),
  ],
  [
    TAGS.offersOfFramework,
    (draft, ids: readonly Offer["id"][]) => addKeys(requireParent(draft.framework).offers, ids),
  ],
  imageReader,
  [TAGS.conditions, addConditions],
  [TAGS.namedVolumes, ({ state }, list: readonly NamedVolume[]) => addById(state.namedVolumes, list)],
  [TAGS.agent, addAgent],
  [TAGS.tasksOnAgent, enterFrameworkOnAgent],
  [TAGS.executorsOnAgent, enterFrameworkOnAgent],
  [TAGS.taskIds, addTaskIds],
  [TAGS.executorIds, addExecutorIds],
  [
    TAGS.offersOfAgent,
    (draft, ids: readonly Offer["id"][]) => addKeys(requireParent(draft.agent).offers, ids),
  ],
  [TAGS.tasksOf, enterFramework],
  [TAGS.executor, addExecutor],
  [TAGS.task, (draft, task: Task) => addTask(draft, task, "tasks")],
  [TAGS.unreachableTask, (draft, task: Task) => addTask(draft, task, "unreachableTasks")],
  [TAGS.completedTask, addCompletedTask],
  ...allocatorReaders,
  ...ledgerReaders,
  ...storeReaders,
  ...namespaceReaders,
  ...networkReaders,
  ...preemptionReaders,
]);

function readHead(draft: Draft, head: ClusterState): void {
  const { allocator, ...rest } = head;
  Object.assign(draft.state, rest);
  Object.assign(draft.state.allocator, allocator);
  draft.state.allocator.live = { ...emptyCapabilityCounts(), ...allocator.live };
  draft.headSeen = true;
}

function setPolicy(state: ClusterState, changes: RecordedPolicy): void {
  state.policy = withChanges(state.policy, changes);
}

function addHosts({ state, hosts }: Draft, more: readonly string[]): void {
  for (const host of more) hosts.add(host);
  state.policy = { ...state.policy, whitelist: hosts };
}

function addOffers({ state }: Draft, offers: readonly Offer[]): void {
  for (const offer of offers) state.offers.set(offer.id, offer);
}

function addConditions({ state }: Draft, conditions: readonly RecordedCondition[]): void {
  for (const condition of conditions) state.conditions.set(conditionKey(condition), condition);
}

function addOperations({ state }: Draft, operations: readonly FinishedOperation[]): void {
  for (const operation of operations) state.operations.set(operation.number, operation);
}

function addById<Item extends { readonly id: string }>(to: Map<string, Item>, items: readonly Item[]): void {
  for (const item of items) to.set(item.id, item);
}

/** Keeps the field order of a framework that was never serialized. */
function addFramework(draft: Draft, frameworks: Map<FrameworkId, Framework>, head: Framework): void {
  const framework: Framework = {
    ...head,
    tasks: new Map(),
    unreachableTasks: new Map(),
    completedTasks: [],
    executors: new Map(),
    offers: new Map(),
  };
  frameworks.set(framework.id, framework);
  draft.framework = framework;
}

function enterFramework(draft: Draft, id: FrameworkId): void {
  draft.framework = draft.state.frameworks.get(id);
}

function addAgent(draft: Draft, head: Agent): void {
  const agent: Agent = { ...head, tasks: new Map(), executors: new Map(), offers: new Map() };
  draft.state.agents.set(agent.id, agent);
  draft.agent = agent;
}

function enterFrameworkOnAgent(draft: Draft, id: FrameworkId): void {
  draft.frameworkOnAgent = id;
}

function addTaskIds(draft: Draft, ids: readonly TaskId[]): void {
  const frameworkId = requireParent(draft.frameworkOnAgent);
  for (const id of ids) setPair(requireParent(draft.agent).tasks, frameworkId, detachString(id), true);
}

function addExecutorIds(draft: Draft, ids: readonly ExecutorId[]): void {
  const frameworkId = requireParent(draft.frameworkOnAgent);
  for (const id of ids) setPair(requireParent(draft.agent).executors, frameworkId, id, true);
}

function addTask({ state, framework, interner }: Draft, task: Task, to: "tasks" | "unreachableTasks"): void {
  const parent = requireParent(framework);
  interner.intern(task, state, parent);
  parent[to].set(task.id, task);
  if (task.holdsResources) countTask(state, task, 1);
}

function addCompletedTask({ state, framework, interner }: Draft, task: Task): void {
  interner.intern(task, state, requireParent(framework));
  requireParent(framework).completedTasks.push(task);
}

function addExecutor(draft: Draft, executor: Executor): void {
  setPair(requireParent(draft.framework).executors, executor.agentId, executor.id, executor);
  if (executor.holdsResources) countExecutor(draft.state, executor, 1);
}
