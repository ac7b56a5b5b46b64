// Framework events: subscription, updates, removal, suppress and revive.
import type { FrameworkId } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Keeper } from "../checkpoint/keeper.ts";
import type { Effect, FrameworkView } from "../effects.ts";
import type { FrameworkRemoved, FrameworkSubscribed, FrameworkUpdated } from "../events.ts";
import {
  frameworkDisconnected,
  frameworkRemoved,
  frameworkRevived,
  frameworkSubscribed,
  frameworkSuppressed,
  frameworkUpdated,
} from "../evolve/frameworks.ts";
import { frameworkOf } from "../lookups.ts";
import type { ClusterState, Framework } from "../model.ts";
import type { EventKinds } from "./event-kind.ts";
import { operationFinished } from "./operations.ts";
import { noEffects, toAgent, updateOf } from "./receivers.ts";
import { timeText } from "./texts.ts";

export const FRAMEWORK_EVENTS = {
  FrameworkSubscribed: {
    since: 1,
    evolve: frameworkSubscribed,
    keep: (keep, { frameworkId, spec }) => {
      keepSubscription(keep, frameworkId);
      keep.allocator.terms(frameworkId, spec.roles);
      keep.allocator.filtersOfFramework(frameworkId);
    },
    effects: subscribedEffects,
    text: (e) =>
      `${e.frameworkId} "${e.spec.name}" in ${e.spec.roles.join(", ")}${e.replacedStreamId === null ? "" : ", failed over"}`,
  },
  FrameworkUpdated: {
    since: 3,
    evolve: frameworkUpdated,
    keep: (keep, { frameworkId, spec }) => {
      keepSubscription(keep, frameworkId);
      keep.allocator.terms(frameworkId, spec.roles);
      keep.allocator.filtersOfFramework(frameworkId);
    },
    effects: updatedEffects,
    text: (e) => `${e.frameworkId} in ${e.spec.roles.join(", ")}`,
  },
  FrameworkDisconnected: {
    since: 1,
    evolve: frameworkDisconnected,
    keep: (keep, { frameworkId }) => {
      keep.allocator.filtersOfFramework(frameworkId);
      keepDisconnected(keep, frameworkId);
    },
    effects: noEffects,
    text: (e) => `${e.frameworkId}, failover deadline ${timeText(e.deadline)}`,
    onWallClock: (event, shown) => ({ ...event, deadline: shown(event.deadline) }),
  },
  FrameworkRemoved: {
    since: 1,
    evolve: frameworkRemoved,
    keep: (keep, { frameworkId }) => keepFrameworkRemoved(keep, frameworkId),
    effects: removedEffects,
    text: (e) => `${e.frameworkId}: ${e.cause}`,
    subjects: ({ frameworkId }) => [frameworkId],
  },
  FrameworkSuppressed: {
    since: 1,
    evolve: frameworkSuppressed,
    keep: (keep, { frameworkId }) => keepSuppression(keep, frameworkId),
    effects: noEffects,
    text: (e) => `${e.frameworkId} in ${e.roles.join(", ")}`,
  },
  FrameworkRevived: {
    since: 1,
    evolve: frameworkRevived,
    keep: (keep, { frameworkId }) => {
      keepSuppression(keep, frameworkId);
      keep.allocator.filtersOfFramework(frameworkId);
    },
    effects: noEffects,
    text: (e) => `${e.frameworkId} in ${e.roles.join(", ")}`,
  },
} satisfies Partial<EventKinds>;

/** Closes the old stream, sends SUBSCRIBED, then resends all unacknowledged updates. */
function subscribedEffects(event: FrameworkSubscribed, state: ClusterState): readonly Effect[] {
  const framework = frameworkOf(state, event.frameworkId);
  const { streamId, replacedStreamId } = event;
  const isNew = framework.registeredAt === framework.reregisteredAt && replacedStreamId === null;
  const effects: Effect[] = [];
  if (replacedStreamId !== null && replacedStreamId !== streamId) {
    effects.push({ to: "stream", streamId: replacedStreamId, error: "Framework failed over" });
  }
  effects.push({ to: "framework", frameworkId: framework.id, event: { kind: "subscribed", streamId } });
  const kind = isNew ? "framework-added" : "framework-updated";
  effects.push({ to: "operators", event: { kind, frameworkId: framework.id, view: viewOf(framework) } });
  for (const task of [...framework.tasks.values(), ...framework.unreachableTasks.values()]) {
    if (task.unacknowledged === null) continue;
    const again = updateOf({ taskId: task.id, agentId: task.agentId, status: task.unacknowledged });
    effects.push({ to: "framework", frameworkId: framework.id, event: again });
  }
  for (const { number, frameworkId } of state.operations.values()) {
    if (frameworkId === framework.id) pushAll(effects, operationFinished(state, number));
  }
  return effects;
}

function updatedEffects({ frameworkId }: FrameworkUpdated, state: ClusterState): readonly Effect[] {
  const view = viewOf(frameworkOf(state, frameworkId));
  return [{ to: "operators", event: { kind: "framework-updated", frameworkId, view } }];
}

/** The stream closes without a final event, as recorded from Mesos after TEARDOWN. */
function removedEffects(event: FrameworkRemoved, state: ClusterState): readonly Effect[] {
  const { frameworkId, streamId, agentIds } = event;
  const effects: Effect[] = [];
  if (streamId !== null) effects.push({ to: "stream", streamId, error: null });
  for (const agentId of agentIds) {
    pushAll(effects, toAgent(state, agentId, { kind: "shutdown-framework", frameworkId }));
  }
  const framework = state.completedFrameworks.get(frameworkId);
  if (framework === undefined) return effects;
  const gone = { kind: "framework-removed", frameworkId, view: viewOf(framework) } as const;
  effects.push({ to: "operators", event: gone });
  return effects;
}

function viewOf(framework: Framework): FrameworkView {
  const { spec, connection, registeredAt, reregisteredAt, unregisteredAt } = framework;
  const suppressedRoles = [...framework.suppressedRoles];
  return { spec, connection, registeredAt, reregisteredAt, unregisteredAt, suppressedRoles };
}

function keepSubscription(keep: Keeper, frameworkId: FrameworkId): void {
  keep.frameworks();
  keep.absentFrameworks();
  keep.offersOf(frameworkId);
  const framework = keep.state.frameworks.get(frameworkId);
  if (framework !== undefined) keep.framework(framework);
}

export function keepDisconnected(keep: Keeper, frameworkId: FrameworkId): void {
  keep.offersOf(frameworkId);
  keep.absentFrameworks();
  keepSuppression(keep, frameworkId);
}

/** Call before the roles in which the framework wants offers change. */
function keepSuppression(keep: Keeper, frameworkId: FrameworkId): void {
  const framework = keep.state.frameworks.get(frameworkId);
  if (framework !== undefined) keep.framework(framework);
  keep.allocator.terms(frameworkId, []);
}

function keepFrameworkRemoved(keep: Keeper, frameworkId: FrameworkId): void {
  keepSubscription(keep, frameworkId);
  keep.allocator.terms(frameworkId, []);
  keep.allocator.filtersOfFramework(frameworkId);
  keep.operations();
  const framework = keep.state.frameworks.get(frameworkId);
  if (framework === undefined) return;
  for (const task of framework.tasks.values()) keep.completed(framework, task);
  for (const task of framework.unreachableTasks.values()) keep.completed(framework, task);
  for (const executors of framework.executors.values()) {
    for (const executor of executors.values()) {
      keep.executor(framework, executor);
      keep.executors(framework, keep.state.agents.get(executor.agentId));
    }
  }
}
