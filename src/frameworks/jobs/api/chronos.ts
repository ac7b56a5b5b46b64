// Handlers for Chronos' REST API. As in Chronos, a successful write has no body and errors are plain text.
import { json, type Reply } from "../../services/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../services/api/request.ts";
import type { RunningJobs } from "../core/ports.ts";
import { activeRuns } from "../core/runs.ts";
import { readChronosJob, showChronosJob } from "../definitions/chronos.ts";

const DONE: Reply = { status: 204 };

export function listJobs(jobs: RunningJobs): Reply {
  return json([...jobs.state().jobs.values()].map(showChronosJob));
}

/** Every search parameter must match its field as a case-insensitive substring. */
export function searchJobs(jobs: RunningJobs, { query }: ApiRequest): Reply {
  const wanted = (name: string): string => (query.get(name) ?? "").toLowerCase();
  const found = [...jobs.state().jobs.values()].filter(({ definition: { id, run } }) => {
    const name = id.toLowerCase();
    const command = (run.cmd ?? (run.args ?? []).join(" ")).toLowerCase();
    const isAny = name.includes(wanted("any")) || command.includes(wanted("any"));
    return isAny && name.includes(wanted("name")) && command.includes(wanted("command"));
  });
  const invalid = ["offset", "limit"].find((name) => !/^\d*$/.test(wanted(name)));
  if (invalid !== undefined) return text(400, `${invalid} must be a non-negative integer`);
  const offset = Number(wanted("offset"));
  return json(found.slice(offset, offset + Number(wanted("limit") || found.length)).map(showChronosJob));
}

export function showOneJob(jobs: RunningJobs, { named }: ApiRequest): Reply {
  const job = jobs.state().jobs.get(named.id ?? "");
  return job === undefined ? noJob(named.id) : json(showChronosJob(job));
}

export function postScheduled(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return define(jobs, request, "schedule");
}

export function postDependent(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return define(jobs, request, "parents");
}

async function define(jobs: RunningJobs, request: ApiRequest, kind: "schedule" | "parents"): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return text(400, body.error.body.message);
  const definition = readChronosJob(body.value, (name) => jobs.state().jobs.get(name)?.definition);
  if (!definition.ok) return text(400, definition.error);
  if (kind === "parents" && definition.value.dependencies.length === 0)
    return text(400, "parents is missing");
  const defined = await jobs.define(definition.value, "either");
  if (defined.ok) return DONE;
  const { error } = defined;
  if (error.kind === "unknown-dependencies") return text(400, `job not found: ${error.ids.join(", ")}`);
  return text(400, "parents would create a dependency cycle");
}

export async function runJob(jobs: RunningJobs, { named, query }: ApiRequest): Promise<Reply> {
  const words = splitArguments(query.get("arguments") ?? "");
  const started = await jobs.start(named.id ?? "", words);
  return started.ok ? DONE : noJob(named.id);
}

/** Splits at whitespace outside quotes. */
function splitArguments(line: string): readonly string[] {
  const words = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replaceAll(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}

export async function markSuccess(jobs: RunningJobs, { named }: ApiRequest): Promise<Reply> {
  return json((await jobs.markSucceeded(named.id ?? "")).ok);
}

export async function deleteJob(jobs: RunningJobs, { named }: ApiRequest): Promise<Reply> {
  const removed = await jobs.remove(named.id ?? "", { stopRuns: true });
  if (removed.ok) return DONE;
  if (removed.error.kind !== "has-dependents") return noJob(named.id);
  return text(400, `other jobs depend on this job: ${removed.error.dependents.join(", ")}`);
}

export async function killTasks(jobs: RunningJobs, { named }: ApiRequest): Promise<Reply> {
  const { id = "" } = named;
  if (!jobs.state().jobs.has(id)) return noJob(id);
  await Promise.all(activeRuns(jobs.state(), id).map(({ run }) => jobs.stopRun(id, run.id)));
  return DONE;
}

/** Returns the dependency graph in DOT format. Edges point from a job to its dependents. */
export function showGraph(jobs: RunningJobs): Reply {
  const { jobs: all, dependents } = jobs.state();
  const nodes = [...all.keys()].map((id) => `  "${id}"`);
  const arrows = [...dependents].flatMap(([id, others]) =>
    [...others].map((other) => `  "${id}" -> "${other}"`),
  );
  return text(200, ["digraph G {", ...nodes, ...arrows, "}", ""].join("\n"));
}

function noJob(id = ""): Reply {
  return text(404, `job not found: ${id}`);
}

function text(status: number, words: string): Reply {
  return { status, content: { kind: "text", type: "text/plain", text: words } };
}
