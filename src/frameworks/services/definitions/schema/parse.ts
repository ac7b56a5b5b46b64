// Parses a request body with a schema, and returns the value or Marathon's error response with all violations.

import { pushAll } from "../../../../kernel/lists.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import {
  detailsOf,
  type IgnoredField,
  newIssues,
  type Schema,
} from "../../../shared/definitions/combinators.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";

export function parseWithSchema<Value>(
  schema: Schema<Value>,
  json: unknown,
  ignoredFields: IgnoredField[] = [],
): Result<Value, Rejection> {
  const issues = newIssues();
  const value = schema.read(json, "", issues);
  if (value === undefined) return err(createRejection(422, "Invalid JSON", detailsOf(issues.violations, "")));
  pushAll(ignoredFields, issues.ignoredFields);
  return ok(value);
}
