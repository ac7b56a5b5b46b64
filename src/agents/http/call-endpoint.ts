// A generic endpoint for v1 API calls: decodes a call, validates and authorizes it against its row in the call table,
// and runs its handler.

import { randomUUID } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { isMember } from "../../access/workloads.ts";
import type { AgentCallSpec } from "../../contract/calls/agent-calls.ts";
import { encodeRecord } from "../../contract/codec/record-io.ts";
import type { MessageType } from "../../contract/codec/schema.ts";
import { firstEvent } from "../../http/first-event.ts";
import { onAccessUnconfirmed } from "../../http/open-responses.ts";
import {
  encodeMessage,
  mediaTypes,
  RECOVERING,
  respondMessage,
  sendText,
  sendTextNow,
  type TextResponse,
  writeResponseHead,
} from "../../http/responses.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { STREAM_BUFFERED_BYTES_MAX } from "../limits.ts";
import type { AgentApi } from "./api.ts";
import {
  BadRecordError,
  type DecodedCall,
  type MessageFormat,
  RECORDS_TYPE,
  readCall,
  responseFormat,
} from "./read-call.ts";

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
  readonly closed: AbortSignal;
}

export interface MessageStream<Message> {
  /** Unique in this process. */
  readonly id: string;
  /** Disconnects a client that reads too slowly. */
  send(message: Message): void;
  readonly needsDrain: boolean;
  /** Resolves when the write buffer has drained, for senders that can apply backpressure. */
  drained(): Promise<void>;
  /** Sets the last message of a stream that ends because no master confirms the client's access. */
  explainEndWith(messageOf: (reason: string) => Message): void;
  close(): void;
}

/** A response message, an HTTP status with a text, or null if the response is streamed. */
export type HandlerResult<Response> = Response | TextResponse | null;

export type Handler<Call, Response> = (
  api: AgentApi,
  exchange: Exchange<Call>,
) => HandlerResult<Response> | Promise<HandlerResult<Response>>;

export interface Endpoint<Type extends string, Call, Response> {
  readonly rows: readonly AgentCallSpec<Type>[];
  readonly handlers: { readonly [Each in Type]: Handler<Call, Response> };
  readonly call: MessageType<Call>;
  readonly response: MessageType<Response>;
  /** `name` appears in error messages, `api` in metrics. */
  readonly name: string;
  readonly api: "executor" | "operator";
  /** Strips the fields that do not belong to the call's type. If omitted, the call is used as is. */
  readonly sanitize?: (call: Call) => Call;
  /** Additional validation after the type check. Returns the error, or null. */
  readonly validate?: (call: Call) => string | null;
  /** Returns the rejection if the client may not make the call, or null. */
  readonly authorize: (api: AgentApi, row: AgentCallSpec<Type>, call: Call) => TextResponse | null;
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
  const rejection = read.ok ? await executeCall(endpoint, api, read.value, response) : read.error;
  if (rejection === null || response.headersSent) return;
  if (read.ok && read.value.isStream) sendTextNow(response, rejection);
  else sendText(response, rejection);
}

/** Returns the rejection to send, or null if the response has been started. */
async function executeCall<Type extends string, Call extends Typed<Type>, Response extends object>(
  endpoint: Endpoint<Type, Call, Response>,
  api: AgentApi,
  read: DecodedCall<Call>,
  response: ServerResponse,
): Promise<TextResponse | null> {
  const row = validateCall(endpoint, read);
  if (!row.ok) return row.error;
  const { type, response: kind } = row.value;
  if (row.value.requiresRecovery === true && api.agent.isRecovering) return RECOVERING;
  const format = kind === "nothing" ? ok(PLAIN) : responseFormat(response.req, kind === "records");
  if (!format.ok) return format.error;
  const call = endpoint.sanitize?.(read.call) ?? read.call;
  const rejection = endpoint.authorize(api, row.value, call);
  if (rejection !== null) return rejection;
  const handler = endpoint.handlers[type];
  if (read.isStream) api.disableTimeout(response.req);
  else if (kind !== "records") api.callTimes.watch(endpoint.api, type, response);
  const result = await catchBadRecord(() =>
    handler(api, createExchange({ ...read, call }, response, format.value)),
  );
  if (result === null || "status" in result) return result as TextResponse | null;
  respondMessage(response, endpoint.response, filterResponse(api, row.value, result), format.value.encoding);
  return null;
}

function filterResponse<Response>(
  { agent, client }: AgentApi,
  { filtersResponse, needs }: Pick<AgentCallSpec<string>, "filtersResponse" | "needs">,
  result: Response,
): Response {
  // Members are also kept from the reservations in GET_AGENT.
  return client !== null && (filtersResponse === true || isMember(client.principal))
    ? client.filterVisible(agent.state, needs, result)
    : result;
}

const PLAIN: MessageFormat = { encoding: "json", isRecords: false };

/** Validates the call in the same order as Mesos, and returns its row. */
function validateCall<Type extends string, Call extends Typed<Type>, Response>(
  { rows, name, validate }: Endpoint<Type, Call, Response>,
  { call, isStream }: DecodedCall<Call>,
): Result<AgentCallSpec<Type>, TextResponse> {
  const { type } = call;
  const invalid = (message: string) => err({ status: 400, text: `Failed to validate ${name}: ${message}` });
  if (type === undefined) return invalid("Expecting 'type' to be present");
  const row = rows.find((candidate) => candidate.type === type);
  if (row === undefined) return err({ status: 501, text: "" });
  const part = type.toLowerCase();
  if (row.payloadField === "needed" && !Object.hasOwn(call, part))
    return invalid(`Expecting '${part}' to be present`);
  const error = validate?.(call) ?? null;
  if (error !== null) return invalid(error);
  if ((row.body === "records") === isStream) return ok(row);
  const text = isStream
    ? `${type} is not a streaming call and cannot be sent as ${RECORDS_TYPE}`
    : `${type} is a streaming call: expecting 'Content-Type' of ${RECORDS_TYPE}`;
  return err({ status: 415, text });
}

/** Converts a malformed record in a request stream to a 400 response. */
async function catchBadRecord<Value>(work: () => Value | Promise<Value>): Promise<Value | TextResponse> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BadRecordError) return { status: 400, text: error.message };
    throw error;
  }
}

function createExchange<Call>(
  { call, following }: DecodedCall<Call>,
  response: ServerResponse,
  format: MessageFormat,
): Exchange<Call> {
  const closed = new AbortController();
  response.once("close", () => closed.abort());
  return {
    call,
    following,
    stream: (type, headers = {}) => new ResponseStream(response, type, format, headers),
    closed: closed.signal,
  };
}

/** A streaming response in RecordIO format. */
class ResponseStream<Message> implements MessageStream<Message> {
  readonly id = randomUUID();
  readonly #response: ServerResponse;
  readonly #type: MessageType<Message>;
  readonly #format: MessageFormat;
  readonly #headers: Readonly<Record<string, string | number>>;

  constructor(
    response: ServerResponse,
    type: MessageType<Message>,
    format: MessageFormat,
    headers: Readonly<Record<string, string | number>>,
  ) {
    this.#headers = headers;
    this.#response = response;
    this.#type = type;
    this.#format = format;
  }

  send(message: Message): void {
    const response = this.#response;
    if (response.destroyed || response.writableEnded) return;
    if (!response.headersSent)
      writeResponseHead(response, 200, { ...headersOf(this.#format), ...this.#headers });
    response.write(encodeRecord(encodeMessage(this.#type, message, this.#format.encoding)));
    if (response.writableLength > STREAM_BUFFERED_BYTES_MAX) response.destroy();
  }

  get needsDrain(): boolean {
    return this.#response.writableNeedDrain && !this.#response.destroyed;
  }

  async drained(): Promise<void> {
    if (this.needsDrain) await firstEvent(this.#response, ["drain", "close"]);
  }

  explainEndWith(messageOf: (reason: string) => Message): void {
    onAccessUnconfirmed(this.#response, (reason) => this.send(messageOf(reason)));
  }

  close(): void {
    this.#response.end();
  }
}

function headersOf({ encoding, isRecords }: MessageFormat): Readonly<Record<string, string>> {
  const type = mediaTypes[encoding];
  return isRecords
    ? { "Content-Type": RECORDS_TYPE, "Message-Content-Type": type }
    : { "Content-Type": type };
}
