// /tepui/v1/admission: the admission check for frameworks. It pulls images, so it is authorized like a launch.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { inRole } from "../../access/workloads.ts";
import { ADMISSION_TASKS_MAX, type AdmissionVerdict } from "../../contract/admission/api.ts";
import { decodeJson } from "../../contract/codec/codec.ts";
import { encodedTaskInfo } from "../../contract/codec/encoded.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { TaskInfo } from "../../contract/types.ts";
import { checkTaskPolicy } from "../../contract/workload-policy/check-task.ts";
import { priorityOf } from "../../contract/workload-policy/priority.ts";
import { mergeViolations } from "../../contract/workload-policy/violation.ts";
import { type AgentId, asId, type RoleName, type TaskId } from "../../kernel/ids.ts";
import { type Replacement, selectReplacementAgent } from "../../state/admission/replacement.ts";
import type { PlannedTask } from "../../state/admission/tasks.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { authorizeOwnFramework } from "../auth/own-framework.ts";
import { type ApiContext, confirmReply } from "../context.ts";
import { taskVolumes } from "../convert/named-volumes.ts";
import { resourcesFromWire } from "../convert/resources.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { badRequest, forbidden, typedJson } from "../http/reply.ts";
import type { SentBody } from "../routes/index.ts";
import { runTaskRequest } from "../scheduler/authorization.ts";
import { authorizeSecrets } from "../task-secrets/authorization.ts";
import { probeTask } from "./probes.ts";

interface Query extends Replacement {
  readonly role: RoleName;
  readonly infos: readonly TaskInfo[];
}

export const checkAdmission: Handler<"POST /tepui/v1/admission"> = async (context, request) => {
  const body = request.parse();
  if (!body.ok) return authorizeOwnFramework(context.gate, request.principal, undefined) ?? body.error;
  const fields = body.value;
  const state = context.master.state();
  const framework = state.frameworks.get(fields.frameworkId);
  const denial = authorizeOwnFramework(context.gate, request.principal, framework);
  if (denial !== null) return denial;
  if (framework === undefined) return badRequest("Framework cannot be found");
  if (fields.probe !== undefined) return typedJson(await probeTask(context, framework, fields.probe));
  const query = parseAdmissionQuery(fields, framework);
  if (typeof query === "string") return badRequest(query);
  const reason = authorizeTasks(context, request, framework, query);
  if (reason !== null) return forbidden(reason);
  const violation = findViolation(state, framework, query);
  const verdict: AdmissionVerdict =
    violation === undefined ? await decide(context, query) : { status: "refused", reason: violation };
  return await confirmReply(context, typedJson(verdict), request.target);
};

async function decide({ admission, clock }: ApiContext, query: Query): Promise<AdmissionVerdict> {
  const choice = await admission?.choose((state, refusals) =>
    selectReplacementAgent(state, clock.wallMs(), query, refusals),
  );
  if (choice === undefined) return { status: "passed", reason: "" };
  const { status, reason } = choice;
  return { status, reason, ...(choice.status !== "refused" && { agentId: choice.chosen.target.id }) };
}

export function parseAdmissionQuery(
  fields: Omit<SentBody<"POST /tepui/v1/admission">, "probe">,
  framework: Framework,
): Query | string {
  const { role, tasks: list = [], replaces = [], agentId, excludedAgentIds = [] } = fields;
  if (role === undefined) return '"role" must be a string';
  if (list.length === 0) return `"tasks" must be a list of 1 to ${ADMISSION_TASKS_MAX} tasks`;
  const infos: TaskInfo[] = [];
  const tasks: PlannedTask[] = [];
  for (const json of list) {
    const info = decodeJson(messageTypes.TaskInfo, JSON.stringify(json));
    if (!info.ok) return `Invalid task: ${info.error}`;
    const resources = resourcesFromWire([
      ...(info.value.resources ?? []),
      ...(info.value.executor?.resources ?? []),
    ]);
    if (!resources.ok) return resources.error;
    if (resources.value.some(({ name, value }) => value.kind !== (name === "ports" ? "ranges" : "scalar")))
      return "The resource 'ports' must have ranges, and all others must be scalars";
    const ids = { id: asId<TaskId>(info.value.task_id.value), frameworkId: framework.id };
    const wire = encodedTaskInfo(info.value);
    infos.push(info.value);
    tasks.push({
      ...ids,
      role: asId<RoleName>(role),
      resources: resources.value,
      wire,
      ...priorityOf(info.value),
    });
  }
  return {
    role: asId<RoleName>(role),
    infos,
    tasks,
    mounts: infos.map(({ task_id, container, executor }) => ({
      taskId: asId<TaskId>(task_id.value),
      ...taskVolumes([container, executor?.container]),
    })),
    replaced: [...new Set(replaces)].flatMap((id) => framework.tasks.get(asId<TaskId>(id)) ?? []),
    agentId: agentId === undefined ? null : asId<AgentId>(agentId),
    excludedAgentIds: new Set(excludedAgentIds),
  };
}

function authorizeTasks(
  { gate, master }: ApiContext,
  { principal }: PathRequest,
  { spec }: Framework,
  { role, infos }: Query,
): string | null {
  const authorize = (requests: Parameters<typeof gate.authorize>[1]) => {
    const rejection = gate.authorize(principal, requests);
    return rejection === null ? null : String(rejection.body);
  };
  const launches = infos.map((info) => runTaskRequest(info, info.executor, spec));
  return (
    authorize([
      { permission: "register_frameworks", object: { role } },
      ...launches.map((each) => ({ ...each, object: inRole(each.object, role) })),
    ]) ?? authorizeSecrets(infos, { principal, framework: spec, state: master.state() }, authorize)
  );
}

function findViolation(state: ClusterState, { spec }: Framework, { role, infos }: Query): string | undefined {
  const namespace = state.namespaces.get(namespaceNameOf(role));
  if (namespace === undefined) return undefined;
  const violations = infos.map((info) => checkTaskPolicy(namespace, info, info.executor, spec.user));
  return mergeViolations(namespace.name, violations)?.message;
}
