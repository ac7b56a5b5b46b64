// The operator API, POST /api/v1: decodes and validates a call, authorizes it and passes it to its handler. The checks
// run in Mesos' order.
import type { IncomingMessage, ServerResponse } from "node:http";
import { MASTER_CALLS, type Named } from "../../contract/master-calls.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { Caller } from "../../contract/permissions.ts";
import type { MasterCall, MasterCallType } from "../../contract/types.ts";
import { ageWanted, withStanding } from "../answers/from-here.ts";
import { eyesUnlessAll, visibleMessage } from "../answers/visible-reply.ts";
import { askedBy } from "../asked-by.ts";
import { type ApiContext, refusalUnlessLeading } from "../context.ts";
import { wholeNeeds } from "../entrance.ts";
import { decodeCall } from "../http/calls.ts";
import { wantsGzip } from "../http/compressor.ts";
import { formatOfAnswer } from "../http/formats.ts";
import { badRequest, notAcceptable, type Reply } from "../http/reply.ts";
import type { OperatorExchange } from "./exchange.ts";
import { CALL_HANDLERS } from "./handlers.ts";
import { CALL_NEEDS } from "./needs.ts";
import type { OperatorStreams } from "./subscribers.ts";

export class OperatorEndpoint {
  private readonly context: ApiContext;
  private readonly streams: OperatorStreams;

  constructor(context: ApiContext, streams: OperatorStreams) {
    this.context = context;
    this.streams = streams;
  }

  /** Returns null if the response is a stream or the client has disconnected. */
  async handle(
    request: IncomingMessage,
    response: ServerResponse,
    caller: Caller | null,
  ): Promise<Reply | null> {
    const target = request.url ?? "/";
    const query = new URLSearchParams(target.split("?").slice(1).join("?"));
    // Only the body says whether the call can be served by a follower.
    const refusal = query.get("from") === "here" ? null : refusalUnlessLeading(this.context, target);
    const decoded = refusal ?? (await decodeCall(messageTypes.MasterCall, request, this.context.limits));
    if (decoded === null || "status" in decoded) return decoded;
    const { call } = decoded;
    const type = typeOf(call);
    if (type === null) return invalid("type");
    if (isPartMissing(type, call)) return invalid(type.toLowerCase());
    const format = formatOfAnswer(request.headers.accept);
    if (format === null) return notAcceptable();
    const { context, streams } = this;
    const age = ageWanted(type, query);
    const elsewhere = age.ok && age.value === null ? refusalUnlessLeading(context, target) : null;
    if (!age.ok || elsewhere !== null) return age.ok ? elsewhere : age.error;
    return await carryOut({ context, streams, response, target, caller, format }, type, call, age.value);
  }

  /** Executes a call on behalf of a legacy endpoint. Such calls return no message. */
  async order(
    { response, target, caller }: Pick<OperatorExchange, "response" | "target" | "caller">,
    call: MasterCall & { readonly type: Named<MasterCallType> },
  ): Promise<Reply | null> {
    const { context, streams } = this;
    return await carryOut({ context, streams, response, target, caller, format: "json" }, call.type, call);
  }
}

/** Authorizes the call before its handler validates it. */
async function carryOut(
  exchange: OperatorExchange,
  type: Named<MasterCallType>,
  call: MasterCall,
  ageMsMax: number | null = null,
): Promise<Reply | null> {
  const { context, caller, response } = exchange;
  const row = MASTER_CALLS[type];
  const needs =
    row.hides === true ? [] : (CALL_NEEDS[type]?.(call, context.master.state()) ?? wholeNeeds(row));
  const refusal = context.gate.refusal(caller, needs);
  if (refusal !== null) return refusal;
  context.watch?.("operator", type, response);
  const eyes = eyesUnlessAll(context, caller, row);
  // Streams are not compressed.
  const isPacked = row.answer === "message" && wantsGzip(response.req);
  const reads = context.reads.in({ eyes, ageMsMax, isPacked });
  const own = { ...context, reads, master: askedBy(context.master, caller) };
  const reply = await CALL_HANDLERS[type]({ ...exchange, context: own }, call);
  const seen = visibleMessage(own, caller, row, exchange.format, reply);
  return seen === null ? null : withStanding(seen, reads.standing);
}

function typeOf({ type }: MasterCall): Named<MasterCallType> | null {
  return type === undefined || type === "UNKNOWN" ? null : type;
}

/** The call's payload field is its type in lowercase. */
function isPartMissing(type: Named<MasterCallType>, call: MasterCall): boolean {
  return MASTER_CALLS[type].part === "needed" && !Object.hasOwn(call, type.toLowerCase());
}

function invalid(field: string): Reply {
  return badRequest(`Failed to validate master::Call: Expecting '${field}' to be present`);
}
