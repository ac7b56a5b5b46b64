// Applies framework events: subscribed, suppressed, disconnected, removed.

import {
  addFramework,
  clearFilters,
  type FrameworkSettings,
  removeFramework,
  revive,
  setFrameworkActive,
  startWaitTimers,
  suppress,
  updateFramework,
} from "../../allocator/index.ts";
import type { FrameworkId, Millis, WallMillis } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { markNamesake } from "../built-in/record.ts";
import type { EventOf, FrameworkRemoved, FrameworkSubscribed, FrameworkUpdated } from "../events.ts";
import { COMPLETED_FRAMEWORKS_MAX } from "../limits.ts";
import { frameworkOf } from "../lookups.ts";
import type { ClusterState, Framework, OfferConstraints } from "../model.ts";
import { forgetFencesOfFramework } from "../network/fences.ts";
import { evictOldest, pairsOf } from "../pairs.ts";
import { dropDemand, dropDemandOutside } from "../scheduling/log/evolve.ts";
import { isTerminal, statusOfTask } from "../statuses.ts";
import { removeExecutor } from "./executors.ts";
import {
  clearInverseOfferFilters,
  dropInverseOffers,
  removeInverseOfferResponses,
} from "./inverse-offers.ts";
import { removeOffers } from "./offers.ts";
import { removeOperations } from "./operations.ts";
import { completeTask, recordStatus } from "./tasks.ts";

export function frameworkSubscribed(state: ClusterState, event: FrameworkSubscribed, wall: WallMillis): void {
  if (event.minted) state.minted.frameworks += 1;
  const known = state.frameworks.get(event.frameworkId);
  if (known === undefined) addNewFramework(state, event, wall);
  else resubscribe(state, known, event, wall);
  startOptimisticTimers(state, event.frameworkId);
}

/** Retains filters, except in the roles that the framework left. */
export function frameworkUpdated(state: ClusterState, event: FrameworkUpdated): void {
  const framework = frameworkOf(state, event.frameworkId);
  framework.spec = markNamesake(state, event.spec);
  framework.suppressedRoles = [...event.suppressedRoles];
  setOfferConstraints(framework, event.offerConstraints);
  dropDemandOutside(state, framework.id, event.spec.roles);
  updateFramework(state.allocator, framework.id, allocatorSettingsOf(state, event));
  startOptimisticTimers(state, framework.id);
}

export function frameworkDisconnected(
  state: ClusterState,
  event: EventOf<"FrameworkDisconnected">,
  wall: WallMillis,
): void {
  const framework = frameworkOf(state, event.frameworkId);
  clearFilters(state.allocator, framework.id, null);
  disconnectFramework(state, framework, wall, event.deadline);
}

/**
 * Removes the framework's offers and deactivates it. Filters are retained, because the cause may be just a leader
 * change.
 */
export function disconnectFramework(
  state: ClusterState,
  framework: Framework,
  wall: WallMillis,
  deadline: Millis,
): void {
  removeOffers(state, framework.offers.keys());
  dropInverseOffers(state, framework.id);
  dropDemand(state, framework.id);
  const { connection } = framework;
  const since = connection.kind === "disconnected" ? connection.since : wall;
  framework.connection = { kind: "disconnected", since, deadline };
  state.absentFrameworks.set(framework.id, deadline);
  setFrameworkActive(state.allocator, framework.id, false);
}

/** The framework's tasks become TASK_KILLED without a status update being sent. */
export function frameworkRemoved(state: ClusterState, event: FrameworkRemoved, wall: WallMillis): void {
  const framework = frameworkOf(state, event.frameworkId);
  removeOffers(state, framework.offers.keys());
  for (const task of [...framework.tasks.values(), ...framework.unreachableTasks.values()]) {
    if (!isTerminal(task.state)) {
      task.state = "TASK_KILLED";
      const message = "Framework has been removed";
      recordStatus(
        task,
        statusOfTask(task, { state: task.state, reason: "FRAMEWORK_REMOVED", message }, wall),
      );
    }
    completeTask(state, framework, task);
  }
  for (const [agentId, executorId] of [...pairsOf(framework.executors)]) {
    removeExecutor(state, framework, agentId, executorId);
  }
  forgetFencesOfFramework(state, framework.id);
  removeFramework(state.allocator, framework.id);
  removeInverseOfferResponses(state, framework.id);
  removeOperations(state, { frameworkId: framework.id });
  framework.connection = { kind: "completed", at: wall };
  framework.unregisteredAt = wall;
  state.absentFrameworks.delete(framework.id);
  state.preemption.statements.delete(framework.id);
  state.frameworks.delete(framework.id);
  state.completedFrameworks.set(framework.id, framework);
  evictOldest(state.completedFrameworks, COMPLETED_FRAMEWORKS_MAX);
}

export function frameworkSuppressed(state: ClusterState, event: EventOf<"FrameworkSuppressed">): void {
  const framework = frameworkOf(state, event.frameworkId);
  const more = event.roles.filter((role) => !framework.suppressedRoles.includes(role));
  pushAll(framework.suppressedRoles, more);
  suppress(state.allocator, framework.id, event.roles);
}

export function frameworkRevived(state: ClusterState, event: EventOf<"FrameworkRevived">): void {
  const framework = frameworkOf(state, event.frameworkId);
  framework.suppressedRoles = framework.suppressedRoles.filter((role) => !event.roles.includes(role));
  for (const role of event.roles) clearFilters(state.allocator, framework.id, role);
  revive(state.allocator, framework.id, event.roles);
  clearInverseOfferFilters(state, framework.id);
  startOptimisticTimers(state, framework.id);
}

/** Starts the wait timers of the framework's clients that now want offers. */
function startOptimisticTimers(state: ClusterState, frameworkId: FrameworkId): void {
  if (state.policy.optimisticAfterMs !== null) startWaitTimers(state.allocator, frameworkId, state.time);
}

function addNewFramework(state: ClusterState, event: FrameworkSubscribed, wall: WallMillis): void {
  state.frameworks.set(event.frameworkId, {
    id: event.frameworkId,
    spec: markNamesake(state, event.spec),
    connection: { kind: "connected", streamId: event.streamId },
    registeredAt: wall,
    reregisteredAt: wall,
    unregisteredAt: null,
    suppressedRoles: [...event.suppressedRoles],
    ...(event.offerConstraints === undefined ? {} : { offerConstraints: event.offerConstraints }),
    tasks: new Map(),
    unreachableTasks: new Map(),
    completedTasks: [],
    executors: new Map(),
    offers: new Map(),
  });
  addFramework(state.allocator, event.frameworkId, allocatorSettingsOf(state, event));
  setFrameworkActive(state.allocator, event.frameworkId, true);
}

/** The previous stream's offers are discarded, not rescinded. */
function resubscribe(
  state: ClusterState,
  framework: Framework,
  event: FrameworkSubscribed,
  wall: WallMillis,
): void {
  removeOffers(state, framework.offers.keys());
  dropInverseOffers(state, framework.id);
  dropDemand(state, framework.id);
  if (framework.connection.kind === "connected") clearFilters(state.allocator, framework.id, null);
  framework.spec = markNamesake(state, event.spec);
  framework.connection = { kind: "connected", streamId: event.streamId };
  framework.reregisteredAt = wall;
  framework.suppressedRoles = [...event.suppressedRoles];
  setOfferConstraints(framework, event.offerConstraints);
  state.absentFrameworks.delete(framework.id);
  updateFramework(state.allocator, framework.id, allocatorSettingsOf(state, event));
  setFrameworkActive(state.allocator, framework.id, true);
}

/** Keeps the existing object if the constraints are equal, so that cached results stay valid. */
function setOfferConstraints(framework: Framework, constraints: OfferConstraints | undefined): void {
  if (constraints === undefined) delete framework.offerConstraints;
  else if (JSON.stringify(framework.offerConstraints) !== JSON.stringify(constraints)) {
    framework.offerConstraints = constraints;
  }
}

/** Call after a policy change that affects framework capabilities. */
export function refreshAllocatorSettings(state: ClusterState): void {
  for (const framework of state.frameworks.values()) {
    updateFramework(state.allocator, framework.id, allocatorSettingsOf(state, framework));
  }
}

/** If GPU filtering is off, every framework counts as GPU-capable. */
function allocatorSettingsOf(
  { policy }: ClusterState,
  { spec, suppressedRoles }: Pick<FrameworkSubscribed, "spec" | "suppressedRoles">,
): FrameworkSettings {
  return {
    roles: spec.roles,
    suppressed: suppressedRoles,
    capabilities: {
      gpu: spec.capabilities.includes("GPU_RESOURCES") || !policy.filterGpuResources,
      regionAware: spec.capabilities.includes("REGION_AWARE"),
      refined: spec.capabilities.includes("RESERVATION_REFINEMENT"),
      revocable: spec.capabilities.includes("REVOCABLE_RESOURCES"),
      shared: spec.capabilities.includes("SHARED_RESOURCES"),
    },
  };
}
