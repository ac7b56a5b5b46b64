// Serves every endpoint other than the operator and scheduler APIs: checks leadership, method and permissions, then
// runs the endpoint's handler or the equivalent operator call.
import type { IncomingMessage, ServerResponse } from "node:http";
import { workloadsOf } from "../../access/workloads.ts";
import { MASTER_PATHS, type PathName, type PathRow } from "../../contract/master-calls.ts";
import type { Caller } from "../../contract/permissions.ts";
import { readBody } from "../../contract/request-body.ts";
import type { Routed } from "../../contract/routes.ts";
import { textOf } from "../../contract/text-bytes.ts";
import { ageWanted, withStanding } from "../answers/from-here.ts";
import { eyesUnlessAll, visibleJson } from "../answers/visible-reply.ts";
import { askedBy } from "../asked-by.ts";
import { type ApiContext, refusalUnlessLeading } from "../context.ts";
import { needsOf, wholeNeeds } from "../entrance.ts";
import { refusalOfText } from "../http/calls.ts";
import { wantsGzip } from "../http/compressor.ts";
import { forbidden, methodNotAllowed, type Reply, tooLarge } from "../http/reply.ts";
import type { OperatorEndpoint } from "../operator/endpoint.ts";
import { ownerIn, storeIn } from "../store/request.ts";
import { CALL_READERS, PATH_HANDLERS } from "./handlers.ts";
import type { PathRequest } from "./request.ts";
import { type PathRoute, rowOf } from "./routes.ts";

export interface PathExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly caller: Caller | null;
}

export class PathEndpoint {
  readonly #context: ApiContext;
  readonly #operator: OperatorEndpoint;
  readonly #allowsJsonp: boolean;

  constructor(context: ApiContext, operator: OperatorEndpoint, allowsJsonp: boolean) {
    this.#context = context;
    this.#operator = operator;
    this.#allowsJsonp = allowsJsonp;
  }

  /** Returns null if the handler wrote the response itself or the client has disconnected. */
  async handle(exchange: PathExchange, { route, rest }: Routed<PathRoute>): Promise<Reply | null> {
    const { method = "GET", url = "/" } = exchange.request;
    const query = new URLSearchParams(url.split("?").slice(1).join("?"));
    const jsonp = query.get("jsonp");
    if (jsonp !== null && !this.#allowsJsonp) return forbidden(JSONP_REFUSED);
    const name = rowOf(route, method);
    const age = ageWanted(name, query);
    if (!age.ok) return age.error;
    const isHere = route.by === "each" || age.value !== null;
    const elsewhere = isHere ? null : refusalUnlessLeading(this.#context, url);
    if (elsewhere !== null) return elsewhere;
    if (name === undefined) return methodNotAllowed([...route.byMethod.keys()].join(", "), method);
    const { requestBodyBytesMax } = this.#context.limits;
    const body = await readBody(exchange.request, requestBodyBytesMax);
    if (body.kind === "aborted") return null;
    if (body.kind === "too-large") return tooLarge(requestBodyBytesMax);
    const { caller } = exchange;
    const request = { method, target: url, query, jsonp, rest, caller, body: textOf(body.bytes) };
    return refusalOfText(body) ?? (await this.#answer(exchange, name, request, age.value));
  }

  async #answer(
    exchange: PathExchange,
    name: PathName,
    request: PathRequest,
    ageMsMax: number | null,
  ): Promise<Reply | null> {
    const { caller, response } = exchange;
    if (isCallPath(name)) {
      const call = CALL_READERS[name](request);
      if ("status" in call) return call;
      return await this.#operator.order({ response, caller, target: request.target }, call);
    }
    const row: PathRow = MASTER_PATHS[name];
    const refusal = this.#refusal(caller, name, row, request);
    if (refusal !== null) return refusal;
    this.#context.watch?.("path", name, response);
    const eyes = eyesUnlessAll(this.#context, caller, row);
    const isPacked = request.jsonp === null && wantsGzip(exchange.request);
    const reads = this.#context.reads.in({ eyes, ageMsMax, isPacked });
    const context = { ...this.#context, reads, master: askedBy(this.#context.master, caller) };
    const reply = await PATH_HANDLERS[name](context, request, exchange);
    if (reply === null) return null;
    return withStanding(visibleJson(context, caller, row, request.jsonp, reply), reads.standing);
  }

  #refusal(caller: Caller | null, name: PathName, row: PathRow, { query, rest }: PathRequest): Reply | null {
    const { gate } = this.#context;
    const isOfOwner = row.does === undefined && row.isOfOwner === true;
    const needs = isOfOwner
      ? needsOf(row, { principal: ownerIn(query, caller), ...workloadsOf(storeNameIn(rest)) })
      : wholeNeeds(row, name.split(" ")[1]);
    const refusal = gate.refusal(caller, needs);
    if (refusal !== null || row.does !== undefined || row.isOfAll !== true) return refusal;
    return row.needs.every((permission) => gate.seesAll(caller, permission)) ? null : forbidden(NOT_ALL);
  }
}

function storeNameIn(rest: string): string {
  const store = storeIn(rest, "");
  return store.ok ? (store.value?.name ?? "") : "";
}

const NOT_ALL = "This endpoint covers the whole cluster, and you are not authorized to view all of it";

const JSONP_REFUSED =
  "jsonp is disabled because it lets any website read this response; start the masters with --allow-jsonp to enable it";

function isCallPath(name: PathName): name is keyof typeof CALL_READERS {
  return Object.hasOwn(CALL_READERS, name);
}
