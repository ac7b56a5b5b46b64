// /tepui/v1/volumes/move: starts and cancels the move of a named volume to another agent.
import type { VolumeMovePlan } from "../../../contract/named-volumes.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../../state/model.ts";
import { findNamedVolume } from "../../../state/named-volumes/model.ts";
import { isMoving, sidesOf } from "../../../state/named-volumes/moves/model.ts";
import { planMove, withCompanions } from "../../../state/named-volumes/moves/plan.ts";
import type { NamedVolume, VolumeName } from "../../../state/named-volumes/types.ts";
import { confirmReply, type GatedContext, replyToOutcome } from "../../context.ts";
import { badRequest, empty, legacyJson, type Reply, text } from "../../http/reply.ts";
import { parseJsonFields } from "../json-body.ts";
import type { PathRequest } from "../request.ts";
import { authorize, findAgent, parseName } from "./volumes.ts";

export async function moveVolume(context: GatedContext, request: PathRequest): Promise<Reply> {
  const name = authorizedName(context, request);
  if ("status" in name) return name;
  const { agent, dryRun = false } = parseJsonFields(request.body);
  if (typeof dryRun !== "boolean") return badRequest('"dryRun" must be true or false');
  const agentId = agent === undefined ? null : findAgent(context.master.state(), agent);
  if (agentId !== null && typeof agentId !== "string") return agentId;
  if (dryRun)
    return await confirmReply(context, planReply(context.master.state(), name, agentId), request.target);
  const outcome = await context.master.submit({ kind: "move-volume", ...name, agentId });
  const volume = findNamedVolume(context.master.state(), name);
  const done = volume === undefined ? unknown(name) : destinationReply(context.master.state(), volume);
  return await replyToOutcome(context, outcome, done, request.target);
}

export async function cancelMove(context: GatedContext, request: PathRequest): Promise<Reply> {
  const name = authorizedName(context, request);
  if ("status" in name) return name;
  const outcome = await context.master.submit({ kind: "cancel-move", ...name });
  return await replyToOutcome(context, outcome, empty(200), request.target);
}

/** The client must also be allowed to move the volumes that move with this one. */
function authorizedName(context: GatedContext, request: PathRequest): VolumeName | Reply {
  const state = context.master.state();
  const name = parseName(state, request.query.get("name") ?? "", request);
  if ("status" in name) return name;
  const volume = findNamedVolume(state, name);
  for (const each of volume === undefined ? [name] : withCompanions(state, volume)) {
    const denial = authorize(context, request.principal, each, "move");
    if (denial !== null) return denial;
  }
  return name;
}

function planReply(state: ClusterState, name: VolumeName, agentId: AgentId | null): Reply {
  const volume = findNamedVolume(state, name);
  if (volume === undefined) return unknown(name);
  if ((isMoving(volume) && agentId === null) || volume.agentId === agentId)
    return destinationReply(state, volume);
  const plan = planMove(state, volume, agentId);
  if (typeof plan === "string") return text(409, plan);
  return toReply(plan.volumes, { agentId: plan.target.id, hostname: plan.target.spec.hostname });
}

function destinationReply(state: ClusterState, volume: NamedVolume): Reply {
  return toReply(withCompanions(state, volume), isMoving(volume) ? sidesOf(volume).target : volume);
}

function toReply(
  volumes: readonly VolumeName[],
  { agentId, hostname }: Omit<VolumeMovePlan, "volumes">,
): Reply {
  const plan: VolumeMovePlan = {
    volumes: volumes.map(({ name, owner }) => ({ name, owner })),
    agentId,
    hostname,
  };
  return legacyJson(JSON.stringify(plan), null);
}

function unknown({ name }: VolumeName): Reply {
  return text(404, `Volume "${name}" does not exist`);
}
