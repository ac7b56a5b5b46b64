// GET /tasks: parses the query and serves one page of tasks.
import { err, ok, type Result } from "../../kernel/result.ts";
import type { AskedTasks } from "../answers/questions.ts";
import { type ApiContext, ifConfirmed } from "../context.ts";
import { badRequest, longLegacyJson, type Reply } from "../http/reply.ts";
import type { PathRequest } from "./request.ts";

/** The page size if the query has no limit. */
const LIMIT_DEFAULT = 100;

export async function tasks(context: ApiContext, { query, target, jsonp }: PathRequest): Promise<Reply> {
  const asked = askedIn(query);
  if (!asked.ok) return badRequest(asked.error);
  const { reads, backlog } = context;
  const built = await reads.ask({ kind: "tasks", asked: asked.value });
  return ifConfirmed(context, built, (pieces) => longLegacyJson({ pieces, backlog }, jsonp), target);
}

function askedIn(query: URLSearchParams): Result<AskedTasks, string> {
  const limit = countIn(query, "limit", LIMIT_DEFAULT);
  const offset = countIn(query, "offset", 0);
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
function countIn(query: URLSearchParams, name: string, otherwise: number): Result<number, string> {
  const text = query.get(name)?.trim() ?? "";
  if (text === "") return ok(otherwise);
  if (!/^-?\d{1,15}$/.test(text)) return err(`Invalid ${name} '${text}': expecting a whole number`);
  return ok(text.startsWith("-") ? Number.MAX_SAFE_INTEGER : Number(text));
}
