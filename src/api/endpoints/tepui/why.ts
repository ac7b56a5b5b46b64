// GET /tepui/v1/why?subject=…&needs=…: explains why a framework does or does not get offers, or what a task is waiting
// for. The leader serves it as a confirmed read.

import { parseResources, type Resources } from "../../../allocator/index.ts";
import { taskNameMatcher } from "../../../contract/codec/task-name.ts";
import { validateRole } from "../../../contract/role-names.ts";
import { findSubjects, why, whyJson } from "../../../explain/cluster/why.ts";
import { Explainer } from "../../../explain/queue/explainer.ts";
import { isBuiltIn } from "../../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId } from "../../../kernel/ids.ts";
import { identifyStore } from "../../../state/built-in/principal.ts";
import { similarNameHint } from "../../../state/declarations/similar-name.ts";
import type { ClusterState } from "../../../state/model.ts";
import { topLevelRole } from "../../../state/namespaces/held.ts";
import { visibleState } from "../../../state/read-filter.ts";
import { canViewRole, type MemberState } from "../../../state/visibility/hidden-roles.ts";
import { withOrigin } from "../../../state/visibility/unfiltered.ts";
import { statusToWire } from "../../convert/statuses.ts";
import { badRequest, legacyJson, text, typedJson } from "../../http/reply.ts";
import type { Handler } from "../request.ts";

/** The maximum number of matching frameworks and tasks in one response. */
export const WHY_SUBJECTS_MAX = 16;

export const whyReply: Handler<"ANY /tepui/v1/why"> = async (context, { query, principal }) => {
  const subject = query.get("subject") ?? "";
  if (subject === "") return badRequest("Specify a framework, a task or a role: ?subject=<id or name>");
  const resources = parseNeeds(query.get("needs") ?? query.get("wanted"));
  if (typeof resources === "string") return badRequest(`Invalid 'needs': ${resources}`);
  if (!(await context.master.confirmRead())) return text(503, "Leadership was lost; try again");
  const visible = visibleState(context.master.state(), context.gate.acls(), principal);
  const namespace = query.get("namespace") ?? "";
  const state = context.master.state().namespaces.has(namespace)
    ? withinNamespace(visible, namespace)
    : visible;
  const matchesName = taskNameMatcher(subject);
  const found = findSubjects(state, subject, (task) => matchesName(task.wire)).slice(0, WHY_SUBJECTS_MAX);
  if (found.length === 0) return text(404, notFoundMessage(state, subject));
  const now = context.master.now();
  const reports = found.flatMap((each) => why(state, now, each, resources, statusToWire) ?? []);
  return legacyJson(`[${reports.map(whyJson).join(",")}]`, null);
};

export const waitReply: Handler<"GET /tepui/v1/wait"> = (context, { query, principal }) => {
  const frameworkId = asId<FrameworkId>(query.get("framework") ?? "");
  const role = query.get("role") ?? "*";
  const resources = parseNeeds(query.get("needs")) ?? [];
  if (typeof resources === "string") return badRequest(`Invalid 'needs': ${resources}`);
  if (resources.length === 0) return badRequest("Specify the task's resources: ?needs=cpus:1;mem:128");
  const invalid = validateRole(role);
  if (invalid !== null) return badRequest(invalid);
  const state = context.master.state();
  const { gate } = context;
  if (!gate.canView(principal, { permission: "view_roles", object: { role } }))
    return text(403, `You may not view role '${role}'`);
  if (!state.frameworks.has(frameworkId)) return text(404, `No framework has the id '${frameworkId}'`);
  // The reason names no other work, so that a framework can pass it on to its users.
  const ownRoles: MemberState = {
    ...state,
    canViewRole: (other) => topLevelRole(other) === topLevelRole(role),
  };
  const anonymous = withOrigin(ownRoles, { state, canViewWork: () => false });
  const { wait } = new Explainer(anonymous, context.master.now()).explainTask(
    frameworkId,
    asId(role),
    resources,
  );
  return typedJson({ wait: wait.kind === "starting" ? null : wait });
};

/** Narrows the client's view, so that a framework can pass the report on to the members of a namespace. */
function withinNamespace(state: ClusterState, namespace: string): ClusterState {
  return visibleState(state, null, {
    name: "",
    role: "member",
    memberships: [{ namespace, role: "viewer" }],
  });
}

const ORPHANS_HINT = ". If it is newer than the restored backup, run: tepui orphans";

function notFoundMessage(state: ClusterState, subject: string): string {
  const path = subject.startsWith("/") ? subject : `/${subject}`;
  const owner = frameworkDeclaring(state, path);
  if (owner !== undefined)
    return `Framework '${owner}' has the workload ${path}, but neither runs nor waits for a task of it. Its own API shows the workload's state and error`;
  return state.allocator.roles.has(asId(subject)) && canViewRole(state, subject)
    ? `No framework is in role '${subject}'`
    : `No service, job, waiting pod, framework, task or role is called '${subject}'${similarNameHint(state, subject)}${state.restore === undefined ? "" : ORPHANS_HINT}`;
}

function frameworkDeclaring(state: ClusterState, path: string): string | undefined {
  for (const store of state.stores.all.values()) {
    if (isBuiltIn(identifyStore(state, store))) continue;
    const { name, entries } = store;
    for (const { declares } of entries.values()) if (declares?.paths?.includes(path)) return name;
  }
  return undefined;
}

/** Returns the resources, null if none are given, or an error message. */
function parseNeeds(input: string | null): Resources | string | null {
  if (input === null) return null;
  const resources = parseResources(input);
  return resources.ok ? resources.value : resources.error;
}
