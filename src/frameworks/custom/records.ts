// The schemas of the records of a user's framework, with the core's own checks of specs and states.

import { errorMessage } from "../../kernel/errors.ts";
import { err, ok } from "../../kernel/result.ts";
import { type RecordType, type RecordTypes, recordType, withVersion } from "../runtime/records/codec.ts";
import {
  code,
  constant,
  flag,
  list,
  number,
  record,
  string,
  strings,
  unchecked,
} from "../runtime/records/schemas.ts";
import type { AnyCore, Definition, Progress, TaskRecord } from "./model.ts";
import type { StoredForm } from "./types.ts";

export type CustomRecords = RecordTypes<{
  framework: string;
  workload: Definition;
  progress: Progress;
  task: TaskRecord;
}>;

const workload = record<Definition>(
  { spec: record({}, { user: string }), version: number },
  { uses: record({ secrets: strings, volumes: strings }, {}) },
);

const progress = record<Progress>({}, { state: unchecked(), error: string, unreadyTasks: strings });

const task = record<TaskRecord>(
  {
    id: string,
    index: number,
    version: number,
    phase: constant("starting", "running", "unreachable", "finished", "failed", "killed", "lost"),
    agentId: string,
    host: string,
    ports: list(number),
  },
  {
    message: string,
    cause: code(),
    killCause: code(),
    exitCode: number,
    peakMemoryBytes: number,
    isKilled: flag,
  },
);

export function recordsOf({ storedSpec, storedState }: AnyCore): CustomRecords {
  return {
    framework: recordType(string),
    workload: withForm(recordType(workload), "spec", storedSpec),
    progress: withForm(recordType(progress), "state", storedState),
    task: recordType(task),
  };
}

/** A user's framework is upgraded apart from the cluster, so its version does not wait for a log format. */
function withForm<Value extends object>(
  type: RecordType<Value>,
  field: keyof Value & string,
  form: StoredForm<unknown> | undefined,
): RecordType<Value> {
  if (form === undefined) return type;
  if (!Number.isInteger(form.version) || form.version < 1)
    throw new Error(`the version of the stored ${field} must be a positive integer`);
  return {
    version: form.version,
    since: type.since,
    read(json, version) {
      const read = type.read(json, type.version);
      if (!read.ok || read.value[field] === undefined) return read;
      try {
        return ok({ ...read.value, [field]: form.read(read.value[field], version) });
      } catch (error) {
        return err(`is invalid: ${field}: ${errorMessage(error)}`);
      }
    },
    write: (value) => withVersion(value, form.version),
  };
}
