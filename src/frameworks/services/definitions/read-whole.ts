// Parses a request body with a schema, and returns the value or Marathon's error response with all violations.

import { pushAll } from "../../../kernel/lists.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { detailsOf, newNotes, type Reader, type Unknown } from "./reader.ts";
import { type Refusal, refusal } from "./refusal.ts";

export function readWhole<Value>(
  reader: Reader<Value>,
  json: unknown,
  unknown: Unknown[] = [],
): Result<Value, Refusal> {
  const notes = newNotes();
  const value = reader.read(json, "", notes);
  if (value === undefined) return err(refusal(422, "Invalid JSON", detailsOf(notes.faults, "")));
  pushAll(unknown, notes.unknown);
  return ok(value);
}
