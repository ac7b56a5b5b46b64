// GET /tepui/v1/why?subject=…&needs=…: why a framework gets its offers or none, or what a task waits for, as of now. The
// leader answers, from a state that is confirmed like that of any read.
import { parse, type Resources } from "../../allocator/index.ts";
import { isTaskCalled } from "../../contract/task-name.ts";
import { asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { visibleState } from "../../state/read-filter.ts";
import { findSubjects, why, whyJson } from "../../state/why.ts";
import type { ApiContext } from "../context.ts";
import { badRequest, legacyJson, type Reply, text } from "../http/reply.ts";
import type { PathRequest } from "./request.ts";

/** Frameworks and tasks that one name may mean in one answer. */
export const WHY_SUBJECTS_MAX = 16;

export async function whyReply(context: ApiContext, { query, caller }: PathRequest): Promise<Reply> {
  const subject = query.get("subject") ?? "";
  if (subject === "") return badRequest("Name a framework, a task or a role: ?subject=<id or name>");
  const wanted = wantedOf(query.get("needs") ?? query.get("wanted"));
  if (typeof wanted === "string") return badRequest(`Invalid 'needs': ${wanted}`);
  if (!(await context.master.confirmRead())) return text(503, "Leadership was lost; ask again");
  const state = visibleState(context.master.state(), context.gate.acls(), caller);
  const isCalled = isTaskCalled(subject);
  const found = findSubjects(state, subject, (task) => isCalled(task.wire)).slice(0, WHY_SUBJECTS_MAX);
  if (found.length === 0) return text(404, nothingCalled(state, subject));
  const now = context.master.now();
  const reports = found.flatMap((each) => why(state, now, each, wanted) ?? []);
  return legacyJson(`[${reports.map(whyJson).join(",")}]`, null);
}

function nothingCalled({ allocator }: ClusterState, subject: string): string {
  return allocator.roles.has(asId(subject))
    ? `No framework is in role '${subject}'`
    : `No framework, task or role is called '${subject}'`;
}

/** The error as text. */
function wantedOf(given: string | null): Resources | string | null {
  if (given === null) return null;
  const wanted = parse(given);
  return wanted.ok ? wanted.value : wanted.error;
}
