// JSON as people bring it becomes a job or a schedule, or a refusal that names all that is wrong with it.

import { pushAll } from "../../../kernel/lists.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { ignoredOf } from "../../services/definitions/ignored.ts";
import { detailsOf, type Notes, newNotes, type Reader } from "../../services/definitions/reader.ts";
import { type Detail, type Refusal, refusal } from "../../services/definitions/refusal.ts";
import { problemsOfJob, problemsOfSchedule } from "./rules.ts";
import { wholeJob, wholeSchedule } from "./shape.ts";
import type { JobDefinition, Schedule } from "./types.ts";

/** In the place of the reader's names for what is wrong. */
const WORDS: Readonly<Record<string, string>> = {
  "error.expected.jsarray": "is no list",
  "error.expected.jsboolean": "is neither true nor false",
  "error.expected.jsnumber": "is no number",
  "error.expected.int": "is no whole number",
  "error.expected.jsobject": "is no object",
  "error.expected.jsstring": "is no text",
  "error.max": "is too large",
  "error.maxLength": "is too long",
  "error.min": "is too small",
  "error.minLength": "is too short",
  "error.pattern": "has characters that are not allowed here",
  "error.unknown.enum.literal": "is none of the values that there are",
};

/** What is shown of jobs beside their definition: people send back what they got. */
const SHOWN_ONLY: ReadonlySet<string> = new Set([
  "activeRuns",
  "cronText",
  "history",
  "historySummary",
  "nextRunAt",
]);

export function readJob(json: unknown): Result<JobDefinition, Refusal> {
  return read(wholeJob, json, problemsOfJob);
}

export function readSchedule(json: unknown): Result<Schedule, Refusal> {
  return read(wholeSchedule, json, problemsOfSchedule);
}

function read<Value>(
  reader: Reader<Value>,
  json: unknown,
  problemsOf: (value: Value) => readonly Detail[],
): Result<Value, Refusal> {
  const notes = newNotes();
  const value = reader.read(json, "", notes);
  const details = [...faultsOf(notes), ...unknownOf(notes)];
  if (value !== undefined) pushAll(details, problemsOf(value));
  return value === undefined || details.length > 0 ? err(notValid(details)) : ok(value);
}

export function notValid(details: readonly Detail[]): Refusal {
  return refusal(422, "Object is not valid", details);
}

function faultsOf({ faults }: Notes): readonly Detail[] {
  return detailsOf(faults).map(({ path, errors }) => ({ path, errors: errors.map(inWords) }));
}

export function inWords(error: string): string {
  return WORDS[error] ?? (error.includes(" is undefined on object") ? "is missing" : error);
}

export function unknownOf({ unknown }: Notes): readonly Detail[] {
  const slips = unknown.filter(({ name }) => !SHOWN_ONLY.has(name));
  return ignoredOf(slips).map(({ path, nearest, reason }) => {
    if (reason !== undefined) return { path, errors: [reason] };
    const hint = nearest === undefined ? "" : `; ${nearest} is`;
    return { path, errors: [`is no field that there is${hint}`] };
  });
}
