// Splits a batch of scheduler calls, and collects their responses into one. See src/contract/calls/call-batch.ts.
import type { IncomingMessage } from "node:http";
import {
  CALL_BATCH_CONTENT_TYPE,
  CALLS_PER_BATCH_MAX,
  type CallBatchResult,
  type CallFailure,
} from "../../contract/calls/call-batch.ts";
import { splitRecords } from "../../contract/codec/record-io.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { CONTENT_TYPES } from "../http/formats.ts";
import { message, type Reply } from "../http/reply.ts";

export function isCallBatch({ headers }: IncomingMessage): boolean {
  return headers["content-type"] === CALL_BATCH_CONTENT_TYPE;
}

export function splitCallBatch(body: Uint8Array): Result<readonly Uint8Array[], string> {
  const records = splitRecords(body, CALLS_PER_BATCH_MAX);
  if (!records.ok) return err(`Failed to parse the batch of calls: ${records.error}`);
  return records.value.length === 0 ? err("The batch has no calls") : ok(records.value);
}

/** The returned function must be called once for each call. */
export function collectReplies(
  count: number,
  send: (reply: Reply) => void,
): (index: number, reply: Reply) => void {
  const failures: CallFailure[] = [];
  let remaining = count;
  return (index, { status, body }) => {
    if (status >= 300) failures.push({ index, status, message: String(body) });
    if (--remaining > 0) return;
    send(message(CONTENT_TYPES.json, Buffer.from(JSON.stringify({ failures } satisfies CallBatchResult))));
  };
}
