// Handlers for Chronos' REST API. As in Chronos, a successful write has no body and errors are plain text.
import { json, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../shared/api/request.ts";
import type { RunningJobs } from "../core/ports.ts";
import { activeRuns } from "../core/runs.ts";
import { parseChronosJob, renderChronosJob } from "../definitions/chronos.ts";

const NO_CONTENT: Reply = { status: 204 };

export function listJobs(jobs: RunningJobs): Reply {
  return json([...jobs.state().jobs.values()].map(renderChronosJob));
}

/** Every search parameter must match its field as a case-insensitive substring. */
export function searchJobs(jobs: RunningJobs, { query }: ApiRequest): Reply {
  const param = (name: string): string => (query.get(name) ?? "").toLowerCase();
  const found = [...jobs.state().jobs.values()].filter(({ definition: { id, run } }) => {
    const name = id.toLowerCase();
    const command = (run.cmd ?? (run.args ?? []).join(" ")).toLowerCase();
    const matchesAny = name.includes(param("any")) || command.includes(param("any"));
    return matchesAny && name.includes(param("name")) && command.includes(param("command"));
  });
  const invalid = ["offset", "limit"].find((name) => !/^\d*$/.test(param(name)));
  if (invalid !== undefined) return textResponse(400, `${invalid} must be a non-negative integer`);
  const offset = Number(param("offset"));
  return json(found.slice(offset, offset + Number(param("limit") || found.length)).map(renderChronosJob));
}

export function getJob(jobs: RunningJobs, { params }: ApiRequest): Reply {
  const job = jobs.state().jobs.get(params.id ?? "");
  return job === undefined ? jobNotFound(params.id) : json(renderChronosJob(job));
}

export function postScheduled(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return define(jobs, request, "schedule");
}

export function postDependent(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return define(jobs, request, "parents");
}

async function define(jobs: RunningJobs, request: ApiRequest, kind: "schedule" | "parents"): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return textResponse(400, body.error.body.message);
  const definition = parseChronosJob(body.value, (name) => jobs.state().jobs.get(name)?.definition);
  if (!definition.ok) return textResponse(400, definition.error);
  if (kind === "parents" && definition.value.dependencies.length === 0)
    return textResponse(400, "parents is missing");
  const defined = await jobs.define(definition.value, "upsert");
  if (defined.ok) return NO_CONTENT;
  const { error } = defined;
  if (error.kind === "invalid") return textResponse(400, error.error);
  if (error.kind === "conflict") return textResponse(409, error.reason);
  if (error.kind === "unknown-dependencies")
    return textResponse(400, `job not found: ${error.ids.join(", ")}`);
  return textResponse(400, "parents would create a dependency cycle");
}

export async function runJob(jobs: RunningJobs, { params, query }: ApiRequest): Promise<Reply> {
  const args = splitArguments(query.get("arguments") ?? "");
  const started = await jobs.start(params.id ?? "", { args });
  if (started.ok) return NO_CONTENT;
  return started.error.kind === "invalid" ? textResponse(400, started.error.error) : jobNotFound(params.id);
}

/** Splits at whitespace outside quotes. */
function splitArguments(line: string): readonly string[] {
  const tokens = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return tokens.map((token) => token.replaceAll(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}

export async function markSuccess(jobs: RunningJobs, { params }: ApiRequest): Promise<Reply> {
  return json((await jobs.markSucceeded(params.id ?? "")).ok);
}

export async function deleteJob(jobs: RunningJobs, { params }: ApiRequest): Promise<Reply> {
  const removed = await jobs.remove(params.id ?? "", { stopRuns: true });
  if (removed.ok) return NO_CONTENT;
  if (removed.error.kind !== "has-dependents") return jobNotFound(params.id);
  return textResponse(400, `other jobs depend on this job: ${removed.error.dependents.join(", ")}`);
}

export async function killTasks(jobs: RunningJobs, { params }: ApiRequest): Promise<Reply> {
  const { id = "" } = params;
  if (!jobs.state().jobs.has(id)) return jobNotFound(id);
  await Promise.all(activeRuns(jobs.state(), id).map(({ run }) => jobs.stopRun(id, run.id)));
  return NO_CONTENT;
}

/** Returns the dependency graph in DOT format. Edges point from a job to its dependents. */
export function getGraph(jobs: RunningJobs): Reply {
  const { jobs: jobsById, dependents } = jobs.state();
  const nodes = [...jobsById.keys()].map((id) => `  "${id}"`);
  const edges = [...dependents].flatMap(([id, others]) =>
    [...others].map((other) => `  "${id}" -> "${other}"`),
  );
  return textResponse(200, ["digraph G {", ...nodes, ...edges, "}", ""].join("\n"));
}

function jobNotFound(id = ""): Reply {
  return textResponse(404, `job not found: ${id}`);
}

function textResponse(status: number, body: string): Reply {
  return { status, content: { kind: "text", type: "text/plain", text: body } };
}
