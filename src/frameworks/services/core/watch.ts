// Per-instance timeouts: reconciles unconfirmed launches, retries kills, applies the unreachable strategy, and replaces
// resident instances that cannot return to their volumes.

import { pushAll } from "../../../kernel/lists.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import type { TaskRef } from "../../runtime/core.ts";
import type { Instance } from "../model.ts";
import { type Core, specOf } from "./core.ts";
import { graceMsOf, hasVolumes, killTasks, putInstance, removeInstance } from "./instances.ts";
import { KILL_RETRY_MS, LAUNCH_SILENCE_MS_MAX } from "./limits.ts";
import { givingUpOf } from "./spec.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** @returns the time of the instance's next timeout */
export function watch(core: Core, instance: Instance): number {
  switch (instance.condition) {
    case "Provisioned":
      return askAgain(core, instance);
    case "Killing":
      return killAgain(core, instance);
    case "Unreachable":
    case "UnreachableInactive":
      return giveUp(core, instance);
    case "Scheduled":
      return leaveVolumes(core, instance);
    default:
      return NEVER;
  }
}

/** The launch was persisted, but the call may have been lost. The master then reports the task as unknown. */
function askAgain(core: Core, instance: Instance): number {
  const askedAt = core.askedAt.get(instance.id) ?? instance.since;
  const at = askedAt + LAUNCH_SILENCE_MS_MAX;
  if (core.nowMs < at) return at;
  core.askedAt.set(instance.id, core.nowMs);
  pushAll(core.questions, openTasks(instance));
  return core.nowMs + LAUNCH_SILENCE_MS_MAX;
}

/** Returns the instance's non-terminal tasks. */
export function openTasks(instance: Instance): readonly TaskRef[] {
  const agent = instance.place === undefined ? {} : { agentId: instance.place.agentId };
  return Object.values(instance.tasks).flatMap(({ id, state = "" }) =>
    isTerminal(state) ? [] : [{ taskId: id, ...agent }],
  );
}

function killAgain(core: Core, instance: Instance): number {
  const patience = graceMsOf(core, instance) + KILL_RETRY_MS;
  const askedAt = core.askedAt.get(instance.id);
  if (askedAt !== undefined && core.nowMs < askedAt + patience) return askedAt + patience;
  killTasks(core, instance);
  return core.nowMs + patience;
}

function giveUp(core: Core, instance: Instance): number {
  const spec = specOf(core, instance);
  const strategy = spec === undefined ? { inactiveAfterMs: 0, expungeAfterMs: 0 } : givingUpOf(spec);
  if (strategy === undefined || hasVolumes(instance)) return NEVER;
  const { inactiveAfterMs, expungeAfterMs } = strategy;
  const isInactive = instance.condition === "UnreachableInactive";
  const lostAt = isInactive ? instance.since - inactiveAfterMs : instance.since;
  if (core.nowMs >= lostAt + expungeAfterMs) {
    removeInstance(core, instance, "Gone");
    return NEVER;
  }
  if (isInactive) return lostAt + expungeAfterMs;
  if (core.nowMs < lostAt + inactiveAfterMs) return lostAt + inactiveAfterMs;
  putInstance(core, { ...instance, condition: "UnreachableInactive", since: lostAt + inactiveAfterMs });
  return lostAt + expungeAfterMs;
}

/** With RELAUNCH_AFTER_TIMEOUT, replaces an instance that could not be relaunched on its volumes in time. */
function leaveVolumes(core: Core, instance: Instance): number {
  const { place, goal, since } = instance;
  const spec = specOf(core, instance);
  if (goal !== "Running" || place === undefined || place.volumes.length === 0 || spec?.kind !== "app")
    return NEVER;
  const { residency } = spec.definition;
  if (residency?.taskLostBehavior !== "RELAUNCH_AFTER_TIMEOUT") return NEVER;
  const at = since + residency.relaunchEscalationTimeoutSeconds * 1_000;
  if (core.nowMs < at) return at;
  putInstance(core, { ...instance, goal: "Stopped", isReplaced: true });
  return NEVER;
}
