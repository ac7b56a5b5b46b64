// The schemas of the records that a cluster's core writes.

import { assertDefined } from "../../../kernel/assert.ts";
import { encodeRecord, type RecordTypes, recordType, typeOfKey } from "../../runtime/records/codec.ts";
import { code, constant, number, record, string, stringMap } from "../../runtime/records/schemas.ts";
import type { ExecutorRecord } from "../core/model.ts";

/** The other fields of the ExecutorInfo are only passed on to the masters, which validate them. */
const info = record<Pick<ExecutorRecord["info"], "executor_id" | "data">>(
  { executor_id: record({ value: string }, {}), data: string },
  {},
);

const executor = record<ExecutorRecord>(
  {
    id: string,
    kind: constant("control-plane", "node"),
    agentId: string,
    hostname: string,
    generation: number,
    labels: stringMap,
    info,
    goal: constant("running", "leaving", "stopping"),
  },
  { apiServer: string, killCause: code() },
);

export const CORE_RECORDS: RecordTypes<{ framework: string; executor: ExecutorRecord }> = {
  framework: recordType(string),
  executor: recordType(executor),
};

type Entry = readonly [key: string, json: string | undefined];

export function encodeEntry([key, json]: Entry, format?: number): Entry {
  const type = assertDefined(typeOfKey(CORE_RECORDS, key), "a record has a schema");
  return [key, json && encodeRecord(type, key, JSON.parse(json), format)];
}
