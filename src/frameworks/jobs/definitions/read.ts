// Parses and validates job and schedule JSON. A rejection lists all validation errors.

import { pushAll } from "../../../kernel/lists.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { ignoredOf } from "../../services/definitions/ignored.ts";
import { detailsOf, type Notes, newNotes, type Reader } from "../../services/definitions/reader.ts";
import { type Detail, type Refusal, refusal } from "../../services/definitions/refusal.ts";
import { problemsOfJob, problemsOfSchedule } from "./rules.ts";
import { wholeJob, wholeSchedule } from "./shape.ts";
import type { JobDefinition, Schedule } from "./types.ts";

/** Readable messages for the JSON reader's error keys. */
const WORDS: Readonly<Record<string, string>> = {
  "error.expected.jsarray": "must be an array",
  "error.expected.jsboolean": "must be a boolean",
  "error.expected.jsnumber": "must be a number",
  "error.expected.int": "must be an integer",
  "error.expected.jsobject": "must be an object",
  "error.expected.jsstring": "must be a string",
  "error.max": "is too large",
  "error.maxLength": "is too long",
  "error.min": "is too small",
  "error.minLength": "is too short",
  "error.pattern": "contains invalid characters",
  "error.unknown.enum.literal": "is not one of the allowed values",
};

/** Response-only fields. They are ignored on input, because clients send GET responses back. */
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
    const hint = nearest === undefined ? "" : `; did you mean ${nearest}?`;
    return { path, errors: [`is not a known field${hint}`] };
  });
}
