// The requests that submit a run, or that address runs by their ids.
import { ok, type Result } from "../../../kernel/result.ts";
import {
  bool,
  detailsOf,
  double,
  integer,
  list,
  object,
  optional,
  required,
  text,
} from "../../shared/definitions/combinators.ts";
import { megabytes } from "../../shared/definitions/fields.ts";
import type { Detail, Rejection } from "../../shared/definitions/rejection.ts";
import { atMost } from "../../shared/definitions/violations.ts";
import { RUNS_PER_REQUEST_MAX } from "../core/limits.ts";
import { readJobDeadlines } from "./deadlines.ts";
import { parseAndValidate } from "./parse.ts";
import { id, runSpec } from "./schema.ts";
import type { JobDefinition, RunSpec } from "./types.ts";
import { validateJob } from "./validate.ts";

export interface SubmissionRequest {
  /** Has the form of a job's id, and likewise determines the namespace. It need not be unique. */
  readonly name: string;
  readonly run: RunSpec;
  /** The ids of the runs that must succeed first. They may have finished already. */
  readonly after?: readonly string[];
  /** The run does not start until it is released. */
  readonly held?: boolean;
}

export interface Submission extends Required<Pick<SubmissionRequest, "after" | "held">> {
  /** Passes the same checks as a job, but is not stored. */
  readonly definition: JobDefinition;
}

export interface RunIds {
  readonly ids: readonly string[];
}

export interface RunUpdate extends Partial<Pick<RunSpec, "priority" | "timeLimitSeconds" | "cpus" | "mem">> {
  /** True holds the run, and false releases it. */
  readonly held?: boolean;
}

const submissionSchema = object<SubmissionRequest>({
  name: required(id),
  run: required(runSpec),
  after: optional(list(text())),
  held: optional(bool),
});

const idsSchema = object<RunIds>({ ids: required(list(text())) });

const updateSchema = object<RunIds & RunUpdate>({
  ids: required(list(text())),
  held: optional(bool),
  priority: optional(integer()),
  timeLimitSeconds: optional(integer({ min: 1 })),
  cpus: optional(double({ min: 0.01 })),
  mem: optional(megabytes(double({ min: 1 }))),
});

export function definitionOfRun(name: string, run: RunSpec): JobDefinition {
  return { id: name, labels: {}, dependencies: [], schedules: [], run };
}

export function parseSubmission(json: unknown): Result<Submission, Rejection> {
  const request = parseAndValidate(submissionSchema, json, ({ name, run, after = [] }) => [
    ...validateJob(definitionOfRun(name, run)),
    ...validateCount(after, "/after"),
  ]);
  if (!request.ok) return request;
  const { name, run, after = [], held = false } = request.value;
  return ok({ definition: readJobDeadlines(definitionOfRun(name, run)), after, held });
}

export function parseRunIds(json: unknown): Result<RunIds, Rejection> {
  return parseAndValidate(idsSchema, json, ({ ids }) => validateCount(ids, "/ids"));
}

export function parseRunUpdate(json: unknown): Result<RunIds & RunUpdate, Rejection> {
  return parseAndValidate(updateSchema, json, ({ ids }) => validateCount(ids, "/ids"));
}

function validateCount({ length }: readonly string[], path: string): readonly Detail[] {
  return detailsOf([...atMost(length, path, "runs", { RUNS_PER_REQUEST_MAX })]);
}
