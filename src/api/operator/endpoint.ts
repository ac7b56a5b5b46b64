// The operator API, POST /api/v1: decodes and validates a call, authorizes it and passes it to its handler. The checks
// run in Mesos' order.
import type { IncomingMessage, ServerResponse } from "node:http";
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import { type KnownCallType, MASTER_CALLS } from "../../contract/calls/master-calls.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterCall, MasterCallType } from "../../contract/types.ts";
import { requestsForAll } from "../auth/gate.ts";
import { withPrincipal } from "../auth/with-principal.ts";
import { type ApiContext, rejectUnlessLeader } from "../context.ts";
import { decodeCall } from "../http/calls.ts";
import { acceptsGzip } from "../http/compressor.ts";
import { negotiateFormat } from "../http/formats.ts";
import { badRequest, forbidden, notAcceptable, type Reply } from "../http/reply.ts";
import { filterIfRestricted, filterOperatorReply } from "../lists/filter-reply.ts";
import { parseMaxAge, withFreshness } from "../lists/follower-reads.ts";
import { CALL_AUTHORIZATIONS } from "./authorization.ts";
import type { OperatorExchange } from "./exchange.ts";
import { CALL_HANDLERS } from "./handlers.ts";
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
    principal: Principal | null,
  ): Promise<Reply | null> {
    const target = request.url ?? "/";
    const query = new URLSearchParams(target.split("?").slice(1).join("?"));
    // Only the body says whether the call can be served by a follower.
    const rejection = query.get("from") === "here" ? null : rejectUnlessLeader(this.context, target);
    const decoded = rejection ?? (await decodeCall(messageTypes.MasterCall, request, this.context.limits));
    if (decoded === null || "status" in decoded) return decoded;
    const { call } = decoded;
    const type = typeOf(call);
    if (type === null) return missingField("type");
    if (isPayloadMissing(type, call)) return missingField(type.toLowerCase());
    const format = negotiateFormat(request.headers.accept);
    if (format === null) return notAcceptable();
    const { context, streams } = this;
    const age = parseMaxAge(type, query);
    const redirect = age.ok && age.value === null ? rejectUnlessLeader(context, target) : null;
    if (!age.ok || redirect !== null) return age.ok ? redirect : age.error;
    return await executeCall(
      { context, streams, response, target, principal, format },
      type,
      call,
      age.value,
    );
  }

  /** Executes a call on behalf of a legacy endpoint. Such calls return no message. */
  async execute(
    { response, target, principal }: Pick<OperatorExchange, "response" | "target" | "principal">,
    call: MasterCall & { readonly type: KnownCallType<MasterCallType> },
  ): Promise<Reply | null> {
    const { context, streams } = this;
    return await executeCall(
      { context, streams, response, target, principal, format: "json" },
      call.type,
      call,
    );
  }
}

const RESERVE_BYPASSES_QUOTA = forbidden(
  "The operator API reserves resources regardless of quota, which requires a cluster-wide role: reserve from an offer instead",
);

/** Authorizes the call before its handler validates it. */
async function executeCall(
  exchange: OperatorExchange,
  type: KnownCallType<MasterCallType>,
  call: MasterCall,
  ageMsMax: number | null = null,
): Promise<Reply | null> {
  const { context, principal, response } = exchange;
  const spec = MASTER_CALLS[type];
  const requests =
    spec.filtersResponse === true
      ? []
      : (CALL_AUTHORIZATIONS[type]?.(call, context.master.state()) ?? requestsForAll(spec));
  const rejection = context.gate.authorize(principal, requests);
  if (rejection !== null) return rejection;
  if (type === "RESERVE_RESOURCES" && isMember(principal)) return RESERVE_BYPASSES_QUOTA;
  context.observeCall?.("operator", type, response);
  const filter = filterIfRestricted(context, principal, spec);
  // Streams are not compressed.
  const wantsCompressed = spec.response === "message" && acceptsGzip(response.req);
  const reads = context.reads.withOptions({ filter, ageMsMax, wantsCompressed });
  const callContext = { ...context, reads, master: withPrincipal(context.master, principal) };
  const reply = await CALL_HANDLERS[type]({ ...exchange, context: callContext }, call);
  const filtered = filterOperatorReply(callContext, principal, spec, exchange.format, reply);
  return filtered === null ? null : withFreshness(filtered, reads.freshness);
}

function typeOf({ type }: MasterCall): KnownCallType<MasterCallType> | null {
  return type === undefined || type === "UNKNOWN" ? null : type;
}

/** The call's payload field is its type in lowercase. */
function isPayloadMissing(type: KnownCallType<MasterCallType>, call: MasterCall): boolean {
  return MASTER_CALLS[type].payloadField === "needed" && !Object.hasOwn(call, type.toLowerCase());
}

function missingField(field: string): Reply {
  return badRequest(`Failed to validate master::Call: Expecting '${field}' to be present`);
}
