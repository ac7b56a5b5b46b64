// /tepui/v1/volumes/move: starts and cancels the move of a named volume to another agent.

import type { Principal } from "../../../contract/auth/permissions.ts";
import type { VolumeMovePlan } from "../../../contract/named-volumes.ts";
import { agentNames, shownName } from "../../../kernel/agents/name.ts";
import { type AgentId, asId } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../../state/model.ts";
import { findNamedVolume } from "../../../state/named-volumes/model.ts";
import { isDestination, isMoving, sidesOf } from "../../../state/named-volumes/moves/model.ts";
import { needsDrain, withCompanions } from "../../../state/named-volumes/moves/plan.ts";
import type { NamedVolume, VolumeName } from "../../../state/named-volumes/types.ts";
import { chooseMoveTarget } from "../../admission/moves.ts";
import { type ApiContext, confirmReply, replyToOutcome, submitCommand } from "../../context.ts";
import { type Reply, text, typedJson } from "../../http/reply.ts";
import type { Handler, PathRequest } from "../request.ts";
import { authorize, findAgent, requestedName } from "./volumes.ts";

export const moveVolume: Handler<"POST /tepui/v1/volumes/move"> = async (context, request) => {
  const name = authorizedName(context, request);
  if ("status" in name) return name;
  const body = request.parse();
  if (!body.ok) return body.error;
  const { agent, dryRun = false, force = false } = body.value;
  const agentId = agent === undefined ? null : findAgent(context.master.state(), agent);
  if (agentId !== null && typeof agentId !== "string") return agentId;
  const plan = await planOf(context, name, agentId, dryRun);
  if ("status" in plan || dryRun)
    return await confirmReply(context, "status" in plan ? plan : typedJson(plan), request.target);
  // The check takes time, in which a task may have mounted a further volume.
  const still = authorizedName(context, request);
  if ("status" in still) return still;
  const outcome = await context.master.submit({
    kind: "move-volume",
    ...name,
    agentId: asId<AgentId>(plan.agentId),
    ...(force && { isForced: force }),
  });
  const volume = findNamedVolume(context.master.state(), name);
  const done: Reply<VolumeMovePlan> =
    volume === undefined ? unknown(name) : typedJson(destinationOf(context.master.state(), volume));
  return await replyToOutcome(context, outcome, done, request.target);
};

export const cancelMove: Handler<"DELETE /tepui/v1/volumes/move"> = async (context, request) => {
  const name = authorizedName(context, request);
  if ("status" in name) return name;
  return await submitCommand(context, { kind: "cancel-move", ...name }, request.target);
};

function authorizedName(context: ApiContext, request: PathRequest): VolumeName | Reply {
  const name = requestedName(context, request);
  return "status" in name ? name : (authorizeMove(context, request.principal, name) ?? name);
}

/** The client must also be allowed to move the volumes that move with this one. */
export function authorizeMove(
  context: ApiContext,
  principal: Principal | null,
  name: VolumeName,
): Reply | null {
  const state = context.master.state();
  const volume = findNamedVolume(state, name);
  for (const each of volume === undefined ? [name] : withCompanions(state, volume)) {
    const denial = authorize(context, principal, each, "move");
    if (denial !== null) return denial;
  }
  return null;
}

export async function planOf(
  context: ApiContext,
  name: VolumeName,
  agentId: AgentId | null,
  isDryRun: boolean,
): Promise<VolumeMovePlan | Reply> {
  const state = context.master.state();
  const volume = findNamedVolume(state, name);
  if (volume === undefined) return unknown(name);
  if (isDestination(state, volume, agentId)) return destinationOf(state, volume);
  const choice = await chooseMoveTarget(context, volume, agentId);
  if (choice.status === "refused") return text(409, choice.reason);
  const { status, reason, isMeasuring, chosen } = choice;
  // Nothing is copied, so no later check precedes the stop of the tasks.
  if (status === "pending" && !isDryRun && chosen.volumes.every(({ rbd }) => rbd !== undefined))
    return text(409, `${reason}. Try again shortly`);
  const pending = { step: isMeasuring ? "size" : "target", reason } as const;
  const target = { agentId: chosen.target.id, ...agentNames(chosen.target.spec) };
  const plan = { volumes: namesOf(chosen.volumes), ...target, ...(status === "pending" && { pending }) };
  if (!needsDrain(state, volume, chosen)) return plan;
  // A drain plans its moves before it deactivates the agent.
  const mayMove = isDryRun || state.agents.get(volume.agentId)?.deactivation !== undefined;
  return mayMove ? { ...plan, needsDrain: true } : text(409, skewRefusal(plan));
}

function skewRefusal(plan: VolumeMovePlan): string {
  return `The task's spread constraint would keep it from starting on agent ${shownName(plan)}. Choose an agent with fewer replicas, drain the volume's agent, or stop the task first`;
}

function destinationOf(state: ClusterState, volume: NamedVolume): VolumeMovePlan {
  const { agentId, hostname } = isMoving(volume) ? sidesOf(volume).target : volume;
  return {
    volumes: namesOf(withCompanions(state, volume)),
    agentId,
    ...agentNames(state.agents.get(agentId)?.spec, hostname),
  };
}

function namesOf(volumes: readonly VolumeName[]): readonly VolumeName[] {
  return volumes.map(({ name, owner }) => ({ name, owner }));
}

function unknown({ name }: VolumeName): Reply {
  return text(404, `Volume "${name}" does not exist`);
}
