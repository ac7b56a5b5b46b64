// Framework events: subscription, updates, removal, suppress and revive.
import type { FrameworkId, RoleName } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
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
import type { ClusterState, Framework, Task } from "../model.ts";
import type { EventKinds } from "./event-kind.ts";
import { operationFinished } from "./operations.ts";
import { toAgent, toUpdateEvent } from "./receivers.ts";
import { timeText } from "./texts.ts";

export const FRAMEWORK_EVENTS = {
  FrameworkSubscribed: {
    since: 1,
    evolve: frameworkSubscribed,
    preserve: (cow, { frameworkId, spec }) => preserveRoles(cow, frameworkId, spec.roles),
    effects: subscribedEffects,
    text: (e) =>
      `${e.frameworkId} "${e.spec.name}" in ${e.spec.roles.join(", ")}${e.replacedStreamId === null ? "" : ", failed over"}`,
  },
  FrameworkUpdated: {
    since: 3,
    evolve: frameworkUpdated,
    preserve: (cow, { frameworkId, spec }) => preserveRoles(cow, frameworkId, spec.roles),
    effects: updatedEffects,
    text: (e) => `${e.frameworkId} in ${e.spec.roles.join(", ")}`,
  },
  FrameworkDisconnected: {
    since: 1,
    evolve: frameworkDisconnected,
    preserve: (cow, { frameworkId }) => {
      cow.allocator.filtersOfFramework(frameworkId);
      preserveDisconnected(cow, frameworkId);
    },
    text: (e) => `${e.frameworkId}, failover deadline ${timeText(e.deadline)}`,
    onWallClock: (event, toWall) => ({ ...event, deadline: toWall(event.deadline) }),
  },
  FrameworkRemoved: {
    since: 1,
    evolve: frameworkRemoved,
    preserve: (cow, { frameworkId }) => preserveFrameworkRemoved(cow, frameworkId),
    effects: removedEffects,
    text: (e) => `${e.frameworkId}: ${e.cause}`,
    subjects: ({ frameworkId }) => [frameworkId],
  },
  FrameworkSuppressed: {
    since: 1,
    evolve: frameworkSuppressed,
    preserve: (cow, { frameworkId }) => preserveSuppression(cow, frameworkId),
    text: (e) => `${e.frameworkId} suppressed offers for ${rolesText(e.roles)}`,
  },
  FrameworkRevived: {
    since: 1,
    evolve: frameworkRevived,
    preserve: (cow, { frameworkId }) => {
      preserveSuppression(cow, frameworkId);
      cow.allocator.filtersOfFramework(frameworkId);
    },
    text: (e) => `${e.frameworkId} revived offers for ${rolesText(e.roles)}`,
  },
} satisfies Partial<EventKinds>;

function rolesText(roles: readonly string[]): string {
  if (roles.length === 0) return "no roles";
  return `${roles.length === 1 ? "role" : "roles"} ${roles.join(", ")}`;
}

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
  const resend = ({ id: taskId, agentId, unacknowledged: status }: Task): void => {
    if (status !== null)
      effects.push({
        to: "framework",
        frameworkId: framework.id,
        event: toUpdateEvent({ taskId, agentId, status }),
      });
  };
  framework.tasks.forEach(resend);
  framework.unreachableTasks.forEach(resend);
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
  const removed = { kind: "framework-removed", frameworkId, view: viewOf(framework) } as const;
  effects.push({ to: "operators", event: removed });
  return effects;
}

function viewOf(framework: Framework): FrameworkView {
  const { spec, connection, registeredAt, reregisteredAt, unregisteredAt } = framework;
  const suppressedRoles = [...framework.suppressedRoles];
  return { spec, connection, registeredAt, reregisteredAt, unregisteredAt, suppressedRoles };
}

function preserveRoles(cow: CopyOnWrite, frameworkId: FrameworkId, roles: readonly RoleName[]): void {
  cow.frameworks();
  cow.preemption();
  cow.absentFrameworks();
  cow.offersOf(frameworkId);
  const framework = cow.state.frameworks.get(frameworkId);
  if (framework !== undefined) cow.framework(framework);
  cow.allocator.frameworkSpec(frameworkId, roles);
  cow.allocator.filtersOfFramework(frameworkId);
}

export function preserveDisconnected(cow: CopyOnWrite, frameworkId: FrameworkId): void {
  cow.offersOf(frameworkId);
  cow.absentFrameworks();
  cow.preemption();
  preserveSuppression(cow, frameworkId);
}

/** Call before the roles in which the framework wants offers change. */
function preserveSuppression(cow: CopyOnWrite, frameworkId: FrameworkId): void {
  const framework = cow.state.frameworks.get(frameworkId);
  if (framework !== undefined) cow.framework(framework);
  cow.allocator.frameworkSpec(frameworkId, []);
}

function preserveFrameworkRemoved(cow: CopyOnWrite, frameworkId: FrameworkId): void {
  preserveRoles(cow, frameworkId, []);
  cow.operations();
  const framework = cow.state.frameworks.get(frameworkId);
  if (framework === undefined) return;
  for (const task of framework.tasks.values()) cow.completed(framework, task);
  for (const task of framework.unreachableTasks.values()) cow.completed(framework, task);
  for (const executors of framework.executors.values()) {
    for (const executor of executors.values()) {
      cow.executor(framework, executor);
      cow.executors(framework, cow.state.agents.get(executor.agentId));
    }
  }
}
