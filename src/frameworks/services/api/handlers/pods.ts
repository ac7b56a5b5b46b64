// Handlers for `/v2/pods`.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { changePod, createPod, remove, showPod } from "../../definitions/index.ts";
import type { PodDefinition } from "../../definitions/types.ts";
import type { Instance, Wanted } from "../../model.ts";
import { type ApiContext, publish } from "../context.ts";
import {
  deploymentHeader,
  deploymentIdOf,
  invalidJson,
  json,
  message,
  notValid,
  type Reply,
  refused,
  rows,
} from "../reply.ts";
import { type ApiRequest, bodyOf, flag, idIn, locationOf } from "../request.ts";
import { shownInstance } from "../shown/instances.ts";
import { shownPodStatus } from "../shown/pods.ts";
import { INSTANCE_ID_FAULT, isInstanceId } from "../task-ids.ts";
import { change, deleteOptions, type Kept, podOf } from "./changing.ts";
import { unknownTask } from "./tasks.ts";
import { unknownPod } from "./versions.ts";

/** Clients send HEAD to detect pod support. */
export function hasPods(): Reply {
  return { status: 200, content: { kind: "text", type: "application/json", text: "" } };
}

export function listPods({ services }: ApiContext): Reply {
  return rows(podsIn(services.state().wanted), (pod) => showPod(pod));
}

export function showOnePod({ services }: ApiContext, request: ApiRequest): Reply {
  const pod = podOf(services.state().wanted, idIn(request));
  return pod === undefined ? unknownPod(idIn(request)) : json(showPod(pod));
}

export function podStatuses(context: ApiContext): Reply {
  return rows(podsIn(context.services.state().wanted), (pod) => statusOf(context, pod));
}

export function podStatus(context: ApiContext, request: ApiRequest): Reply {
  const pod = podOf(context.services.state().wanted, idIn(request));
  return pod === undefined ? unknownPod(idIn(request)) : json(statusOf(context, pod));
}

export async function postPod(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const edit = createPod(body.value, context.settings);
  return await change(context, edit, { force: flag(request, "force") }, (kept) => {
    tellOf(context, request, "pod_created_event");
    return changedPod(kept, 201, locationOf(request, kept.id));
  });
}

/** Creates the pod if it does not exist. */
export async function putPod(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const force = flag(request, "force");
  const edit = changePod(idIn(request), body.value, { force }, context.settings);
  return await change(context, edit, { force }, (kept) => {
    tellOf(context, request, "pod_updated_event");
    return changedPod(kept, 200);
  });
}

export async function deletePod(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const edit = ok(remove("pod", idIn(request)));
  return await change(context, edit, deleteOptions(request), (kept) => {
    tellOf(context, request, "pod_deleted_event");
    const id = deploymentIdOf(kept);
    return { status: 202, headers: { ...locationOf(request, id), ...deploymentHeader(id) } };
  });
}

export async function killPodInstance(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const instanceId = request.named.instance ?? "";
  if (!isInstanceId(instanceId)) return notValid("/", INSTANCE_ID_FAULT);
  const killed = await killedOf(context, request, [instanceId]);
  if (!killed.ok) return killed.error;
  const [instance] = killed.value;
  return instance === undefined
    ? unknownTask(instanceId)
    : json(shownInstance(context.services.state(), instance));
}

export async function killPodInstances(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  if (!Array.isArray(body.value)) return invalidJson("", "error.expected.jsarray");
  const ids: readonly unknown[] = body.value;
  if (!ids.every((id) => typeof id === "string")) return invalidJson("", "error.expected.jsstring");
  const wrong = ids.findIndex((id) => !isInstanceId(id));
  if (wrong !== -1) return notValid(`/(${wrong})`, INSTANCE_ID_FAULT);
  const killed = await killedOf(context, request, ids);
  if (!killed.ok) return killed.error;
  const state = context.services.state();
  return json(killed.value.map((instance) => shownInstance(state, instance)));
}

async function killedOf(
  { services }: ApiContext,
  request: ApiRequest,
  ids: readonly string[],
): Promise<Result<readonly Instance[], Reply>> {
  const id = idIn(request);
  const { wanted, instances } = services.state();
  if (podOf(wanted, id) === undefined) return err(message(404, `Path '${id}' does not exist`));
  const ofPod = ids.filter((each) => instances.get(each)?.specId === id);
  const killed = await services.kill(ofPod, { wipe: flag(request, "wipe") });
  return killed.ok ? ok(killed.value.instances) : err(refused(killed.error));
}

function changedPod(kept: Kept, status: 200 | 201, headers: Reply["headers"] = {}): Reply {
  const pod = podOf(kept.wanted, kept.id);
  const deployment = deploymentHeader(deploymentIdOf(kept));
  return json(pod === undefined ? {} : showPod(pod), status, { ...headers, ...deployment });
}

function statusOf({ services, clock }: ApiContext, pod: PodDefinition): object {
  const view = { state: services.state(), nowMs: clock.wallMs() };
  return shownPodStatus(view, pod, withoutEmptyPlacement(showPod(pod)));
}

/** Marathon omits an empty `placement` in pod statuses only. */
function withoutEmptyPlacement(pod: Readonly<Record<string, unknown>>): object {
  const { placement, ...scheduling } = Object(pod.scheduling) as Readonly<Record<string, unknown>>;
  return Object.keys(Object(placement)).length > 0 ? pod : { ...pod, scheduling };
}

function podsIn({ specs }: Wanted): readonly PodDefinition[] {
  return [...specs.values()].flatMap((spec) => (spec.kind === "pod" ? spec.definition : []));
}

function tellOf(context: ApiContext, { clientIp, path }: ApiRequest, eventType: string): void {
  publish(context, eventType, { clientIp, uri: path });
}
