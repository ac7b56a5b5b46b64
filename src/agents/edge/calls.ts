// A generic endpoint for v1 API calls: decodes a call, validates and authorizes it against its row in the call table,
// and runs its handler.
import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { CallRow } from "../../contract/agent-calls.ts";
import {
  answerMessage,
  beginAnswer,
  encodeMessage,
  mediaTypes,
  RECOVERING,
  type Refusal,
  refuse,
  refuseAtOnce,
} from "../../contract/http-replies.ts";
import { encodeRecord } from "../../contract/record-io.ts";
import type { MessageType } from "../../contract/schema.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { STREAM_BUFFERED_BYTES_MAX } from "../limits.ts";
import type { AgentApi } from "./api.ts";
import { BadRecord, type Form, formOfAnswer, RECORDS_TYPE, type ReadCall, readCall } from "./reading.ts";

/** A validated call, with the means to stream the request or the response. */
export interface Exchange<Call> {
  readonly call: Call;
  /** For a streaming request, the messages after the first, until the client ends the request or disconnects. */
  readonly following: AsyncIterable<Call>;
  /** Creates a streaming response. The headers are sent with the first message. */
  stream<Message>(
    type: MessageType<Message>,
    headers?: Readonly<Record<string, string | number>>,
  ): MessageStream<Message>;
  /** Aborts when the client disconnects or the response is complete. */
  readonly over: AbortSignal;
}

export interface MessageStream<Message> {
  /** Unique in this process. */
  readonly id: string;
  /** Disconnects a client that reads too slowly. */
  send(message: Message): void;
  /** Resolves when the write buffer has drained, for senders that can apply backpressure. */
  drained(): Promise<void>;
  close(): void;
}

/** A response message, an HTTP status with a text, or null if the response is streamed. */
export type Answer<Response> = Response | Refusal | null;

export type Handler<Call, Response> = (
  api: AgentApi,
  exchange: Exchange<Call>,
) => Answer<Response> | Promise<Answer<Response>>;

export interface Endpoint<Type extends string, Call, Response> {
  readonly rows: readonly CallRow<Type>[];
  readonly handlers: { readonly [Each in Type]: Handler<Call, Response> };
  readonly call: MessageType<Call>;
  readonly response: MessageType<Response>;
  /** `name` appears in error messages, `api` in metrics. */
  readonly name: string;
  readonly api: "executor" | "operator";
  /** Strips the fields that do not belong to the call's type. If omitted, the call is used as is. */
  readonly meant?: (call: Call) => Call;
  /** Additional validation after the type check. Returns the error, or null. */
  readonly fault?: (call: Call) => string | null;
  /** Returns the rejection if the client may not make the call, or null. */
  readonly refusal: (api: AgentApi, row: CallRow<Type>, call: Call) => Refusal | null;
}

type Typed<Type> = { readonly type?: Type | "UNKNOWN" };

export async function serveCall<Type extends string, Call extends Typed<Type>, Response extends object>(
  endpoint: Endpoint<Type, Call, Response>,
  api: AgentApi,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const read = await readCall(request, endpoint.call);
  if (read === null) return;
  const refusal = read.ok ? await carryOut(endpoint, api, read.value, response) : read.error;
  if (refusal === null || response.headersSent) return;
  if (read.ok && read.value.isStream) refuseAtOnce(response, refusal);
  else refuse(response, refusal);
}

/** Returns the rejection to send, or null if the response has been started. */
async function carryOut<Type extends string, Call extends Typed<Type>, Response extends object>(
  endpoint: Endpoint<Type, Call, Response>,
  api: AgentApi,
  read: ReadCall<Call>,
  response: ServerResponse,
): Promise<Refusal | null> {
  const row = rowOf(endpoint, read);
  if (!row.ok) return row.error;
  const { type, answer: kind } = row.value;
  if (row.value.wantsRecovery === true && api.agent.isRecovering) return RECOVERING;
  const form = kind === "nothing" ? ok(PLAIN) : formOfAnswer(response.req, kind === "records");
  if (!form.ok) return form.error;
  const call = endpoint.meant?.(read.call) ?? read.call;
  const refusal = endpoint.refusal(api, row.value, call);
  if (refusal !== null) return refusal;
  const handler = endpoint.handlers[type];
  if (read.isStream) api.letLast(response.req);
  else if (kind !== "records") api.calls.watch(endpoint.api, type, response);
  const answer = await inWords(() => handler(api, exchangeOf({ ...read, call }, response, form.value)));
  if (answer === null || "status" in answer) return answer as Refusal | null;
  answerMessage(response, endpoint.response, seen(api, row.value, answer), form.value.encoding);
  return null;
}

function seen<Response>(
  { agent, visitor }: AgentApi,
  { hides, needs }: Pick<CallRow<string>, "hides" | "needs">,
  answer: Response,
): Response {
  return hides === true && visitor !== null ? visitor.seen(agent.facts, needs, answer) : answer;
}

const PLAIN: Form = { encoding: "json", isRecords: false };

/** Validates the call in the same order as Mesos, and returns its row. */
function rowOf<Type extends string, Call extends Typed<Type>, Response>(
  { rows, name, fault }: Endpoint<Type, Call, Response>,
  { call, isStream }: ReadCall<Call>,
): Result<CallRow<Type>, Refusal> {
  const { type } = call;
  const invalid = (what: string) => err({ status: 400, text: `Failed to validate ${name}: ${what}` });
  if (type === undefined) return invalid("Expecting 'type' to be present");
  const row = rows.find((each) => each.type === type);
  if (row === undefined) return err({ status: 501, text: "" });
  const part = type.toLowerCase();
  if (row.part === "needed" && !Object.hasOwn(call, part))
    return invalid(`Expecting '${part}' to be present`);
  const more = fault?.(call) ?? null;
  if (more !== null) return invalid(more);
  if ((row.body === "records") === isStream) return ok(row);
  const text = isStream
    ? `${type} is not a streaming call and cannot be sent as ${RECORDS_TYPE}`
    : `${type} is a streaming call: expecting 'Content-Type' of ${RECORDS_TYPE}`;
  return err({ status: 415, text });
}

/** Converts a malformed record in a request stream to a 400 response. */
async function inWords<Value>(work: () => Value | Promise<Value>): Promise<Value | Refusal> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BadRecord) return { status: 400, text: error.message };
    throw error;
  }
}

function exchangeOf<Call>(
  { call, following }: ReadCall<Call>,
  response: ServerResponse,
  form: Form,
): Exchange<Call> {
  const over = new AbortController();
  response.once("close", () => over.abort());
  return {
    call,
    following,
    stream: (type, headers = {}) => new ResponseStream(response, type, form, headers),
    over: over.signal,
  };
}

/** A streaming response in RecordIO format. */
class ResponseStream<Message> implements MessageStream<Message> {
  readonly id = randomUUID();
  readonly #response: ServerResponse;
  readonly #type: MessageType<Message>;
  readonly #form: Form;
  readonly #headers: Readonly<Record<string, string | number>>;

  constructor(
    response: ServerResponse,
    type: MessageType<Message>,
    form: Form,
    headers: Readonly<Record<string, string | number>>,
  ) {
    this.#headers = headers;
    this.#response = response;
    this.#type = type;
    this.#form = form;
  }

  send(message: Message): void {
    const response = this.#response;
    if (response.destroyed || response.writableEnded) return;
    if (!response.headersSent) beginAnswer(response, 200, { ...headersOf(this.#form), ...this.#headers });
    response.write(encodeRecord(encodeMessage(this.#type, message, this.#form.encoding)));
    if (response.writableLength > STREAM_BUFFERED_BYTES_MAX) response.destroy();
  }

  async drained(): Promise<void> {
    const response = this.#response;
    if (!response.writableNeedDrain || response.destroyed) return;
    await new Promise<void>((resolve) => void response.once("drain", resolve).once("close", resolve));
  }

  close(): void {
    this.#response.end();
  }
}

function headersOf({ encoding, isRecords }: Form): Readonly<Record<string, string>> {
  const type = mediaTypes[encoding];
  return isRecords
    ? { "Content-Type": RECORDS_TYPE, "Message-Content-Type": type }
    : { "Content-Type": type };
}
