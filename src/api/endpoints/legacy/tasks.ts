// GET /tasks: parses the query and serves one page of tasks.
import { isMember } from "../../../access/workloads.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { readerOf } from "../../../state/read-filter.ts";
import { type ApiContext, replyIfConfirmed } from "../../context.ts";
import { badRequest, longLegacyJson, type Reply } from "../../http/reply.ts";
import type { TasksQuery } from "../../lists/queries.ts";
import type { PathRequest } from "../request.ts";

/** The page size if the query has no limit. */
const LIMIT_DEFAULT = 100;

export async function listTasks(
  context: ApiContext,
  { query, target, jsonp, principal }: PathRequest,
): Promise<Reply> {
  const page = parseTasksQuery(query);
  if (!page.ok) return badRequest(page.error);
  const { reads, backlog } = context;
  const reader = isMember(principal) ? readerOf(context.gate.acls(), principal) : undefined;
  const built = await reads.query({ kind: "tasks", page: { ...page.value, ...(reader && { reader }) } });
  return replyIfConfirmed(context, built, (pieces) => longLegacyJson({ pieces, backlog }, jsonp), target);
}

function parseTasksQuery(query: URLSearchParams): Result<TasksQuery, string> {
  const limit = parseCount(query, "limit", LIMIT_DEFAULT);
  const offset = parseCount(query, "offset", 0);
  if (!limit.ok) return limit;
  if (!offset.ok) return offset;
  const order = query.get("order") || "des";
  if (!["asc", "des", "desc"].includes(order)) return err(`Invalid order '${order}': expecting asc or des`);
  return ok({
    limit: limit.value,
    offset: offset.value,
    isAscending: order === "asc",
    frameworkId: query.get("framework_id"),
    taskId: query.get("task_id"),
  });
}

/** As in Mesos, a negative value means no limit. */
function parseCount(query: URLSearchParams, name: string, defaultValue: number): Result<number, string> {
  const text = query.get(name)?.trim() ?? "";
  if (text === "") return ok(defaultValue);
  if (!/^-?\d{1,15}$/.test(text)) return err(`Invalid ${name} '${text}': expecting a whole number`);
  return ok(text.startsWith("-") ? Number.MAX_SAFE_INTEGER : Number(text));
}
