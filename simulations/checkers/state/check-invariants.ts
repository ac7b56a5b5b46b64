// Invariants that must hold after every event. The checks recompute everything from tasks, executors and offers, so
// their cost grows with the cluster. Use them in tests and simulations, not on the command path.

import {
  add,
  contains,
  equal,
  exclusiveOf,
  NO_RESOURCES,
  QuotaPlan,
  type Resources,
  WEIGHT_MILLIS_DEFAULT,
} from "../../../src/allocator/index.ts";
import { assert } from "../../../src/kernel/assert.ts";
import type { AgentId, FrameworkId, RoleName } from "../../../src/kernel/ids.ts";
import { formatPin, pinOfKey } from "../../../src/kernel/secret-versions.ts";
import { isRevocable } from "../../../src/placement/resources/revocable.ts";
import { agentTotal, allocatableTotal } from "../../../src/state/agent-resources.ts";
import { isRemote } from "../../../src/state/evolve/agents.ts";
import { isOfferable } from "../../../src/state/evolve/availability.ts";
import { executorsOn } from "../../../src/state/evolve/executors.ts";
import {
  AGENTS_MAX,
  CERTIFICATES_MAX,
  CERTIFICATES_REVOKED_MAX,
  COMPLETED_FRAMEWORKS_MAX,
  COMPLETED_TASKS_MAX,
  DIGESTS_MAX,
  FRAMEWORKS_MAX,
  GONE_AGENTS_MAX,
  INVERSE_OFFERS_TRACKED_MAX,
  LISTED_ROLES_MAX,
  MACHINES_MAX,
  OPERATIONS_MAX,
  OPERATOR_ACTIONS_MAX,
  QUOTAS_MAX,
  RECENT_CHANGES_MAX,
  STATUSES_MAX,
  STORES_MAX,
  TOKENS_MAX,
  UNREACHABLE_TASKS_MAX,
  WEIGHTS_MAX,
  WHITELIST_HOSTS_MAX,
} from "../../../src/state/limits.ts";
import { frameworkOf, isConnected } from "../../../src/state/lookups.ts";
import { findMaintenance, isDown, machineKey } from "../../../src/state/machines.ts";
import type { Agent, ClusterState, Framework, Task } from "../../../src/state/model.ts";
import { countPairs, pairsOf } from "../../../src/state/pairs.ts";
import { DEFAULT_POLICY, policyChanges, withChanges } from "../../../src/state/policy.ts";
import { SECRET_STORE } from "../../../src/state/secrets/store.ts";
import { isTerminal } from "../../../src/state/statuses.ts";
import { changeSize, entrySize, storeIdOf } from "../../../src/state/stores.ts";
import { subtractUses, usesOf } from "../../../src/state/usage.ts";
import { volumeKey, volumesIn } from "../../../src/state/volumes.ts";
import { checkLedger } from "./accounting.ts";
import { checkAllocator } from "./allocator.ts";
import { checkChangeIds } from "./change-ids.ts";
import { checkImages } from "./images.ts";
import { checkNamedVolumes } from "./named-volumes.ts";
import { checkNamespaces } from "./namespaces.ts";
import { checkNetwork } from "./network.ts";
import { checkPreemption } from "./scheduling.ts";

/** @throws InvariantError for the first invariant that is violated */
export function checkInvariants(state: ClusterState): void {
  checkBounds(state);
  for (const framework of state.frameworks.values()) checkFramework(state, framework);
  for (const framework of state.completedFrameworks.values()) checkCompletedFramework(state, framework);
  for (const agent of state.agents.values()) checkAgent(state, agent);
  checkOffers(state);
  checkAllocator(state.allocator);
  checkWeights(state);
  checkOperations(state);
  checkPolicy(state);
  checkMaintenance(state);
  checkStores(state);
  checkChangeIds(state);
  checkNamespaces(state);
  checkNetwork(state);
  checkPreemption(state);
  checkNamedVolumes(state);
  checkImages(state);
  checkLedger(state);
  assert(
    new QuotaPlan(state.allocator, new Map()).validate() === null,
    "the quota hierarchy is inconsistent",
  );
  assert(state.allocator.agents.size === state.agents.size, "the allocator has a different number of agents");
  assert(
    state.allocator.frameworks.size === state.frameworks.size,
    "the allocator has a different number of frameworks",
  );
}

function checkBounds(state: ClusterState): void {
  const sizes: readonly (readonly [string, number, number])[] = [
    ["frameworks", state.frameworks.size, FRAMEWORKS_MAX],
    ["completed frameworks", state.completedFrameworks.size, COMPLETED_FRAMEWORKS_MAX],
    ["agents", state.agents.size, AGENTS_MAX],
    ["gone agents", state.goneAgents.size, GONE_AGENTS_MAX],
    ["digests", state.digests.length, DIGESTS_MAX],
    ["inverse offers", countPairs(state.maintenance.inverse), INVERSE_OFFERS_TRACKED_MAX],
    ["machines", state.maintenance.machines.size, MACHINES_MAX],
    ["operations", state.operations.size, OPERATIONS_MAX],
    ["quotas", state.allocator.quotas.size, QUOTAS_MAX],
    ["weights", state.weights.size, WEIGHTS_MAX],
    ["tokens", state.tokens.size, TOKENS_MAX],
    ["certificates", state.certificates.size, CERTIFICATES_MAX],
    ["revoked certificates", state.revokedCertificates.size, CERTIFICATES_REVOKED_MAX],
    ["stores", state.stores.all.size - Number(state.stores.all.has(storeIdOf(SECRET_STORE))), STORES_MAX],
    ["recent store changes", state.stores.recent.size, RECENT_CHANGES_MAX],
    ["orders", state.orders.length, OPERATOR_ACTIONS_MAX],
    ["listed roles", state.policy.listedRoles?.size ?? 0, LISTED_ROLES_MAX],
    ["whitelisted hosts", state.policy.whitelist?.size ?? 0, WHITELIST_HOSTS_MAX],
  ];
  for (const [name, size, max] of sizes) assert(size <= max, `more ${name} than allowed`, { size, max });
}

function checkOperations({ operations, frameworks, agents, eventCount }: ClusterState): void {
  for (const [key, { number, frameworkId, agentId }] of operations) {
    const fields = { number, frameworkId, agentId };
    assert(key === number && number < eventCount, "an operation has an invalid number", fields);
    assert(
      frameworks.has(frameworkId) && agents.has(agentId),
      "an unacknowledged operation refers to an unknown framework or agent",
      fields,
    );
  }
}

function checkWeights({ weights, allocator }: ClusterState): void {
  for (const [role, weightMillis] of weights) {
    const counted = allocator.roles.get(role)?.weightMillis ?? WEIGHT_MILLIS_DEFAULT;
    assert(counted === weightMillis, "the allocator has a different weight for the role", {
      role,
      counted,
      weightMillis,
    });
  }
  for (const [role, { weightMillis }] of allocator.roles) {
    const isSet = weightMillis === WEIGHT_MILLIS_DEFAULT || weights.has(role);
    assert(isSet, "the allocator has a weight that was never set", { role });
  }
}

function checkPolicy({ policy }: ClusterState): void {
  const names = Object.keys(policy);
  assert(names.join() === Object.keys(DEFAULT_POLICY).join(), "settings are missing or unknown", { names });
  const restored = withChanges(DEFAULT_POLICY, policyChanges(DEFAULT_POLICY, policy));
  const lost = Object.keys(policyChanges(policy, restored));
  assert(lost.length === 0, "settings would differ after a restore", { lost });
  const hosts = [...(policy.whitelist ?? [])];
  assert(hosts.join() === [...hosts].sort().join(), "whitelisted hosts are not sorted");
}

/** Checks that cached sizes match a recount and that versions and recent changes refer to applied events. */
function checkStores({ stores, frameworks, eventCount }: ClusterState): void {
  for (const [id, store] of stores.all) {
    const { entries, characters, frameworkId } = store;
    assert(id === storeIdOf(store) && entries.size > 0, "a store is empty or registered under the wrong id", {
      id,
    });
    const isOrphaned = frameworkId !== undefined && !frameworks.has(frameworkId);
    assert(!isOrphaned, "a store has outlived its framework", { id, frameworkId });
    let counted = 0;
    for (const [key, entry] of entries) {
      counted += entrySize(entry);
      const isValid = key === entry.key && entry.version > 0 && entry.version <= eventCount;
      assert(isValid, "a store entry has the wrong key or an invalid version", { id, key });
    }
    assert(counted === characters, "a store's cached size is wrong", { id, counted, characters });
  }
  checkSecretVersions(stores);
  let characters = 0;
  let before = 0;
  for (const change of stores.recent.values()) {
    assert(change.revision > before, "recent store changes are out of order", { before });
    before = change.revision;
    characters += changeSize(change);
  }
  assert(characters === stores.recentCharacters, "the cached size of recent store changes is wrong");
}

function checkSecretVersions({ all }: ClusterState["stores"]): void {
  for (const key of all.get(storeIdOf(SECRET_STORE))?.entries.keys() ?? []) {
    const pin = pinOfKey(key);
    if (pin === undefined) continue;
    const isPinned = all
      .values()
      .some(({ entries }) =>
        entries.values().some(({ declares }) => declares?.secrets?.includes(formatPin(pin))),
      );
    assert(isPinned, "a replaced value of a secret has outlived its pins", { key });
  }
}

/** Checks that each machine is in exactly one window and that agents on down machines have no offers. */
function checkMaintenance(state: ClusterState): void {
  const { windows, machines } = state.maintenance;
  const listed = windows.flatMap(({ machines: ids, unavailability }) =>
    ids.map((id) => ({ key: machineKey(id), unavailability })),
  );
  assert(listed.length === machines.size, "a machine is not in exactly one maintenance window", {
    size: machines.size,
  });
  for (const { key, unavailability } of listed) {
    const known = machines.get(key)?.unavailability;
    const isSame = known?.start === unavailability.start && known.duration === unavailability.duration;
    assert(isSame, "a machine's unavailability differs from its window's", { key });
  }
  for (const id of state.draining.keys())
    assert(state.agents.has(id), "an unknown agent is draining", { id });
  for (const id of state.maintenance.inverse.keys())
    assert(state.agents.has(id), "inverse offers refer to an unknown agent", { id });
  for (const agent of state.agents.values()) {
    const { id, spec, offers } = agent;
    const inverseOffers = state.maintenance.inverse.get(id);
    assert(
      (inverseOffers !== undefined) === (findMaintenance(state, spec) !== undefined),
      "inverse offers do not match the maintenance schedule",
      { id },
    );
    for (const [frameworkId, { offerId }] of inverseOffers ?? []) {
      const isAvailable = isOfferable(agent) && isConnected(state.frameworks.get(frameworkId));
      assert(
        offerId === null || isAvailable,
        "an outstanding inverse offer has a disconnected framework or an inactive agent",
        { id, frameworkId },
      );
    }
    const respectsMaintenance = offers.size === 0 || !isDown(state, spec);
    assert(respectsMaintenance, "an agent on a down machine has offers", { id });
  }
}

function checkFramework(state: ClusterState, framework: Framework): void {
  const { id, connection } = framework;
  assert(connection.kind !== "completed", "a live framework is completed", { id });
  const deadline = connection.kind === "disconnected" ? connection.deadline : undefined;
  assert(
    state.absentFrameworks.get(id) === deadline,
    "the `absentFrameworks` index does not match the framework",
    { id },
  );
  assert(isConnected(framework) || framework.offers.size === 0, "a disconnected framework has offers", {
    id,
  });
  assert(!state.completedFrameworks.has(id), "a framework is live and completed", { id });
  const gpu = framework.spec.capabilities.includes("GPU_RESOURCES") || !state.policy.filterGpuResources;
  assert(
    state.allocator.frameworks.get(id)?.gpu === gpu,
    "a framework's GPU eligibility does not match the policy",
    {
      id,
    },
  );
  assert(framework.completedTasks.length <= COMPLETED_TASKS_MAX, "too many completed tasks", { id });
  assert(framework.unreachableTasks.size <= UNREACHABLE_TASKS_MAX, "too many unreachable tasks", { id });
  for (const task of framework.tasks.values()) checkTask(state, framework, task);
  for (const task of framework.unreachableTasks.values()) checkUnreachable(state, framework, task);
  for (const task of framework.completedTasks) checkCompletedTask(task);
  for (const [agentId, executorId] of pairsOf(framework.executors)) {
    const isIndexed = state.agents.get(agentId)?.executors.get(id)?.has(executorId);
    assert(isIndexed === true, "an executor is missing from its agent's index", { id, agentId, executorId });
  }
}

function checkTask(state: ClusterState, framework: Framework, task: Task): void {
  const fields = { id: task.id, frameworkId: framework.id, state: task.state };
  assert(isIndexed(state, framework, task), "a task is missing from its agent's index", fields);
  assert(!framework.unreachableTasks.has(task.id), "a task is live and unreachable", fields);
  assert(
    task.holdsResources === !isTerminal(task.state),
    "holdsResources does not match the task's state",
    fields,
  );
  assert(task.statuses.length <= STATUSES_MAX, "too many statuses", fields);
  const kind = state.agents.get(task.agentId)?.connection.kind;
  assert(kind !== "unreachable" || isTerminal(task.state), "a live task on an unreachable agent", fields);
}

function checkUnreachable(state: ClusterState, framework: Framework, task: Task): void {
  const fields = { id: task.id, frameworkId: framework.id, state: task.state };
  const kind = state.agents.get(task.agentId)?.connection.kind;
  assert(isIndexed(state, framework, task), "an unreachable task is missing from its agent's index", fields);
  const isAbsent = kind === "unreachable" || kind === "disconnected";
  assert(isAbsent, "an unreachable task on an agent that is connected", { ...fields, kind });
  assert(!task.holdsResources, "an unreachable task holds resources", fields);
}

function isIndexed(state: ClusterState, framework: Framework, task: Task): boolean {
  return state.agents.get(task.agentId)?.tasks.get(framework.id)?.has(task.id) === true;
}

function checkCompletedTask(task: Task): void {
  const fields = { id: task.id, state: task.state };
  assert(!task.holdsResources, "a completed task holds resources", fields);
  assert(task.unacknowledged === null, "a completed task waits for an acknowledgement", fields);
}

function checkCompletedFramework(state: ClusterState, framework: Framework): void {
  const { id, tasks, unreachableTasks, executors, offers, connection } = framework;
  const remaining = tasks.size + unreachableTasks.size + executors.size + offers.size;
  assert(
    remaining === 0 && connection.kind === "completed",
    "a completed framework still has tasks, executors, offers or a connection",
    { id, left: remaining },
  );
  assert(!state.absentFrameworks.has(id), "a completed framework has a failover deadline", { id });
}

function checkAgent(state: ClusterState, agent: Agent): void {
  const { id, connection } = agent;
  assert(!state.goneAgents.has(id), "an agent is both registered and gone", { id });
  assert(
    state.absentAgents.has(id) === (connection.kind !== "connected"),
    "the `absentAgents` index does not match the agent",
    { id },
  );
  assert(isOfferable(agent) || agent.offers.size === 0, "a disconnected or deactivated agent has offers", {
    id,
  });
  const isActive = state.allocator.agents.get(id)?.active;
  assert(isActive === isOfferable(agent), "the allocator disagrees on whether the agent is active", { id });
  const isDraining = agent.deactivation?.drain?.state === "draining";
  const isRunActive = agent.drainRun !== undefined && agent.drainRun.step !== "failed";
  assert(!isRunActive || agent.deactivation !== undefined, "an active agent has a drain in progress", { id });
  assert(state.draining.has(id) === isDraining, "the `draining` index does not match the agent", { id });
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const { tasks, unreachableTasks } = frameworkOf(state, frameworkId);
    const task = tasks.get(taskId) ?? unreachableTasks.get(taskId);
    assert(task?.agentId === id, "an agent's index lists a task that is not on the agent", {
      id,
      frameworkId,
      taskId,
    });
  }
  checkVolumes(agent);
  const remote = state.allocator.agents.get(id)?.remote;
  assert(remote === isRemote(state, agent.spec), "an agent's remote flag does not match its region", { id });
  checkAllocations(state, agent);
  checkOptimistic(state, agent);
}

/** Checks that the volume list sent to the agent matches its resources. */
function checkVolumes(agent: Agent): void {
  const { id, volumes = [] } = agent;
  const found = volumesIn(agentTotal(agent)).map(volumeKey).sort();
  assert(
    equalStrings(volumes.map(volumeKey).sort(), found),
    "an agent's volume list does not match its resources",
    {
      id,
      volumes,
      found,
    },
  );
  const { volumesAt = -1 } = agent;
  assert(
    volumes.every(({ since }) => since <= volumesAt),
    "a volume is newer than the last change of the agent's volumes",
    { id, volumes, volumesAt },
  );
}

function equalStrings(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, at) => text === b[at]);
}

function checkAllocations(state: ClusterState, agent: Agent): void {
  const allocations = [...allocationsOn(state, agent)];
  const remaining = subtractUses(
    agentTotal(agent),
    allocations.map(({ resources }) => resources),
  );
  const total = state.allocator.agents.get(agent.id)?.total ?? NO_RESOURCES;
  assert(equal(total, allocatableTotal(agent)), "the allocator has a different total for the agent", {
    id: agent.id,
  });
  assert(remaining !== null, "offered and used resources exceed the agent's total", { id: agent.id });
  for (const offerId of agent.offers.keys()) {
    const revocable = state.offers.get(offerId)?.resources.filter(isRevocable) ?? NO_RESOURCES;
    assert(contains(total, revocable), "an offer has revocable resources that its agent lacks", { offerId });
  }
  const byClient = new Map<string, Resources>();
  for (const { frameworkId, role, resources } of allocations) {
    const key = JSON.stringify([frameworkId, role]);
    byClient.set(key, add(byClient.get(key) ?? NO_RESOURCES, resources));
  }
  const counted = allocatorAllocationsOn(state, agent.id);
  assert(counted.size === byClient.size, "the allocator has different clients on the agent", {
    id: agent.id,
  });
  for (const [key, resources] of byClient) {
    assert(
      equal(counted.get(key) ?? NO_RESOURCES, resources),
      "the allocator has a different allocation for the client",
      { key },
    );
  }
}

/**
 * Checks that optimistic offers contain no used resources and do not overlap the framework's other offers on the agent,
 * because the framework may accept them all in one call.
 */
function checkOptimistic(state: ClusterState, agent: Agent): void {
  const offers = [...agent.offers.keys()].flatMap((id) => state.offers.get(id) ?? []);
  const frameworkIds = new Set(offers.filter(({ optimistic }) => optimistic).map((each) => each.frameworkId));
  for (const frameworkId of frameworkIds) {
    const own = offers.filter((offer) => offer.frameworkId === frameworkId).map(({ resources }) => resources);
    const remaining = subtractUses(agentTotal(agent), [...usesOf(state, agent), ...own].map(exclusiveOf));
    assert(
      remaining !== null,
      "an optimistic offer overlaps used resources or the framework's other offers",
      {
        id: agent.id,
        frameworkId,
      },
    );
  }
}

interface Allocation {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly resources: Resources;
}

function* allocationsOn(state: ClusterState, agent: Agent): Generator<Allocation> {
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const task = frameworkOf(state, frameworkId).tasks.get(taskId);
    if (task?.holdsResources === true) yield { frameworkId, role: task.role, resources: task.resources };
  }
  for (const [framework, { role, resources, holdsResources }] of executorsOn(state, agent)) {
    if (holdsResources && resources.length > 0) yield { frameworkId: framework.id, role, resources };
  }
  for (const offerId of agent.offers.keys()) {
    const offer = state.offers.get(offerId);
    assert(offer?.agentId === agent.id, "an agent's index lists an offer that is not for the agent", {
      offerId,
    });
    if (offer.optimistic !== true) yield offer;
  }
}

function allocatorAllocationsOn(state: ClusterState, agentId: AgentId): Map<string, Resources> {
  const { agents, clients } = state.allocator;
  const counted = new Map<string, Resources>();
  for (const [number, resources] of agents.get(agentId)?.allocations ?? []) {
    const client = clients.get(number);
    counted.set(JSON.stringify([client?.frameworkId, client?.role]), resources);
  }
  return counted;
}

function checkOffers(state: ClusterState): void {
  for (const { id, frameworkId, agentId } of state.offers.values()) {
    assert(
      state.frameworks.get(frameworkId)?.offers.has(id) === true,
      "an offer is missing from its framework",
      { id },
    );
    assert(state.agents.get(agentId)?.offers.has(id) === true, "an offer is missing from its agent", { id });
  }
  const isOptimistic = state.policy.optimisticAfterMs !== null;
  for (const { live, frameworkId, waitsSince } of state.allocator.clients.values()) {
    const isValid = (waitsSince !== null) === (live && isOptimistic);
    assert(isValid, "waitsSince must be set exactly for live clients while optimistic offers are enabled", {
      frameworkId,
      waitsSince,
    });
  }
}
