// `/v2/members`, which Marathon does not have: lists the members of a service, and restarts or replaces one.

import { errorReply, json, message, notFound } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import { isServing } from "../../core/instances/serving.ts";
import { byNumber } from "../../core/members/member-spec.ts";
import { hasMembers } from "../../core/run-spec.ts";
import { MEMBERS_LABEL, memberNameOf, ownVolumesOf } from "../../definitions/members.ts";
import type { MemberRequest } from "../../interfaces.ts";
import type { Instance, ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { instancesOf, specOf } from "../render/specs.ts";
import type { ReplyTo, ServiceMember } from "../responses.ts";
import { unknownApp } from "./apps.ts";

export function listAllMembers({ services }: ApiContext): ReplyTo<"GET /v2/members"> {
  const state = services.state();
  const ids = [...state.desired.specs].flatMap(([id, spec]) => (hasMembers(spec) ? id : []));
  return json({ members: ids.flatMap((id) => viewsOf(state, id)) });
}

export function listMembers({ services }: ApiContext, request: ApiRequest): ReplyTo<"GET /v2/members/{id+}"> {
  const state = services.state();
  const id = idParam(request);
  if (!state.desired.specs.has(id)) return unknownApp(id);
  return json({ members: viewsOf(state, id) });
}

export function restartMember(
  context: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/members/{id+}/{number}/restart">> {
  return change(context, request, "restart");
}

export function replaceMember(
  context: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/members/{id+}/{number}/replace">> {
  return change(context, request, "replace");
}

/** For an app or a pod with persistent volumes. */
export async function replaceInstance(
  { services }: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/volumes/{id+}/{instance}/replace">> {
  const [id, instanceId = ""] = [idParam(request), request.params.instance];
  const instance = services.state().instances.get(instanceId);
  if (instance?.specId !== id) return notFound(`${id} has no instance ${instanceId}`);
  const force = queryFlag(request, "force");
  const refusal = await services.changeMember({ instanceId, action: "replace", force });
  if (refusal === undefined) return json({ instanceId });
  return typeof refusal === "string" ? message(409, refusal) : errorReply(refusal);
}

/** Responds with the member as it was before. */
async function change(
  { services }: ApiContext,
  request: ApiRequest,
  action: MemberRequest["action"],
): Promise<ReplyTo<"POST /v2/members/{id+}/{number}/restart">> {
  const state = services.state();
  const id = idParam(request);
  const number = request.params.number;
  const spec = state.desired.specs.get(id);
  if (spec === undefined) return unknownApp(id);
  if (!hasMembers(spec))
    return message(409, `${id} has no members, because it lacks the label ${MEMBERS_LABEL}`);
  const instance = membersOf(state, id).find(({ member }) => String(member?.number) === number);
  if (instance === undefined) return notFound(`${id} has no member ${number}`);
  const refusal = await services.changeMember({
    instanceId: instance.id,
    action,
    force: queryFlag(request, "force"),
  });
  if (refusal === undefined) return json({ member: viewOf(state, instance) as ServiceMember });
  return typeof refusal === "string" ? message(409, refusal) : errorReply(refusal);
}

function membersOf(state: ServicesState, id: string): readonly Instance[] {
  return instancesOf(state, id)
    .filter(({ condition }) => condition !== "UnreachableInactive")
    .sort(byNumber);
}

function viewsOf(state: ServicesState, id: string): readonly ServiceMember[] {
  return membersOf(state, id).flatMap((each) => viewOf(state, each) ?? []);
}

function viewOf(state: ServicesState, instance: Instance): ServiceMember | undefined {
  const { member, specId, condition, tasks, place } = instance;
  const spec = specOf(state, instance);
  if (member === undefined || spec?.kind !== "app") return undefined;
  const [task] = condition === "Scheduled" ? [] : Object.values(tasks);
  return {
    number: member.number,
    state: member.state,
    service: specId,
    name: memberNameOf(specId, member.number),
    isReady: isServing(spec, instance),
    taskId: task?.id ?? null,
    host: (task && place?.host) ?? null,
    agentName: task && agentOfPlace(place).agentName,
    volumes: ownVolumesOf(spec.definition, member.number),
  };
}
