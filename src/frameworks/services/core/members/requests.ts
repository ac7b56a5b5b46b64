// A user's request to restart or to replace one member, or to replace an instance with persistent volumes.

import { shownName } from "../../../../kernel/agents/name.ts";
import { killReason } from "../../../../kernel/declarations/kill-cause.ts";
import type { Place } from "../../../shared/placement/place.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import { memberNameOf } from "../../definitions/members.ts";
import type { MemberRequest } from "../../interfaces.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, specOf } from "../core.ts";
import { clearDelay } from "../instances/backoff.ts";
import { instancesByGoal } from "../instances/by-goal.ts";
import { hasVolumes, isIdle, isReady, killInstance, putInstance } from "../instances/instances.ts";
import { withoutOutcome } from "../instances/outcomes.ts";
import { mayStop } from "./converge.ts";
import { ownVolumeNames } from "./replacement.ts";

/** @returns the refusal, if any */
export function changeMember(core: Core, { instanceId, action, force }: MemberRequest): string | undefined {
  const instance = core.state.instances.get(instanceId);
  const spec = instance && (core.state.specs.get(instance.specId) ?? specOf(core, instance));
  if (instance !== undefined && instance.member === undefined) return replaceResident(core, instance, force);
  if (instance?.member === undefined || spec === undefined || instance.goal === "Decommissioned")
    return "The member is being removed";
  const refusal = (action === "restart" ? checkRestart : checkReplace)(core, spec, instance, force);
  if (refusal !== undefined) return `${memberNameOf(instance.specId, instance.member.number)} ${refusal}`;
  const member =
    action === "replace" ? ({ ...instance.member, state: "replacing" } as const) : instance.member;
  const next = { ...withoutOutcome(instance), member };
  clearDelay(core, instance.specId);
  if (instance.condition === "Unreachable") putInstance(core, next);
  else killInstance(core, next, "Running", killReason("user", core.user));
  return undefined;
}

/** As RELAUNCH_AFTER_TIMEOUT does: the persistent volumes are retained, and never used again. */
function replaceResident(core: Core, instance: Instance, force: boolean): string | undefined {
  const { id, goal, condition, place } = instance;
  if (goal !== "Running" || !hasVolumes(instance)) return `${id} has no persistent volumes in use`;
  if (!force && !isIdle(instance) && condition !== "Unreachable") return `${id} ${runningText(place)}`;
  killInstance(core, { ...instance, isReplaced: true }, "Stopped", killReason("user", core.user));
  return undefined;
}

function checkRestart(core: Core, spec: RunSpec, instance: Instance, force: boolean): string | undefined {
  if (instance.condition === "Unreachable") return unreachableText(instance);
  if (force || mayStop(core, spec, instance, instancesByGoal(core, spec).live)) return undefined;
  return "is needed for the service's minimum, because other members are not ready; wait for them, or pass --force";
}

function checkReplace(core: Core, spec: RunSpec, instance: Instance, force: boolean): string | undefined {
  if (ownVolumeNames(core, instance).length === 0)
    return instance.condition === "Unreachable"
      ? unreachableText(instance)
      : "has no volume of its own; restart it instead";
  if (force || instance.member?.state === "replacing") return undefined;
  if (!isIdle(instance) && instance.condition === "Running") return runningText(instance.place);
  const hasSource = instancesByGoal(core, spec).live.some((each) => isReady(core, each));
  return hasSource
    ? undefined
    : "would start empty, and no other member is ready to fill it; restore a backup of its volume, or pass --force";
}

function runningText(place: Place | undefined): string {
  return `is running on ${shownName(agentOfPlace(place))}. If that machine has just failed, wait until it is unreachable; to give up the data anyway, pass --force`;
}

function unreachableText({ place }: Instance): string {
  return `may still run on ${shownName(agentOfPlace(place))}, which is unreachable. Bring the agent back, or power its machine off and have an operator run tepui agents mark-gone ${place?.agentId}`;
}
