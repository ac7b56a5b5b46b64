// Filters responses for clients that may not view everything, unless the read replica has already done so.
import { type Viewer, visibleTo } from "../../access/visible.ts";
import type { Row } from "../../contract/call-rows.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { Caller } from "../../contract/permissions.ts";
import type { MasterResponse } from "../../contract/types.ts";
import type { ApiContext } from "../context.ts";
import { CONTENT_TYPES, decode, encode, type Format } from "../http/formats.ts";
import { legacyJson, message, type Reply, text } from "../http/reply.ts";
import { type Eyes, subjectOfFramework } from "./seen.ts";

/** Filters a response of the operator API. */
export function visibleMessage(
  context: ApiContext,
  caller: Caller | null,
  row: Row,
  format: Format,
  reply: Reply | null,
): Reply | null {
  const isWhole = reply?.status === 200 && !context.reads.isSeen;
  const viewer = isWhole ? viewerUnlessAll(context, caller, row) : null;
  if (reply === null || viewer === null) return reply;
  const whole = decode(messageTypes.MasterResponse, format, bytesOf(reply));
  if (!whole.ok) return CANNOT;
  const seen = visibleTo(viewer, whole.value) as MasterResponse;
  return message(CONTENT_TYPES[format], encode(messageTypes.MasterResponse, format, seen));
}

/**
 * Filters a response of a legacy endpoint.
 * @param jsonp the JSONP callback that wraps the body
 */
export function visibleJson(
  context: ApiContext,
  caller: Caller | null,
  row: Row,
  jsonp: string | null,
  reply: Reply,
): Reply {
  const isWhole = reply.status === 200 && !context.reads.isSeen;
  const viewer = isWhole ? viewerUnlessAll(context, caller, row) : null;
  if (viewer === null) return reply;
  const body = Buffer.from(bytesOf(reply)).toString("utf8");
  const json = jsonp === null ? body : body.slice(jsonp.length + 1, body.lastIndexOf(")"));
  // Only the weights endpoint returns a bare list.
  const seen = visibleTo(viewer, JSON.parse(json), "weight_infos");
  return legacyJson(JSON.stringify(seen), jsonp);
}

const CANNOT = text(500, "Failed to decode the response for filtering");

/** Returns null if the principal may view everything that the call returns. */
export function viewerUnlessAll(
  { gate, master }: Pick<ApiContext, "gate" | "master">,
  caller: Caller | null,
  { hides, needs }: Row,
): Viewer | null {
  if (hides !== true || needs.every((permission) => gate.seesAll(caller, permission))) return null;
  return {
    sees: (permission, subject) => gate.sees(caller, { permission, subject }),
    framework: (id) => subjectOfFramework(master.state(), id),
  };
}

/**
 * Returns the data that another thread needs to apply the same filter, or null if the principal may view everything
 * that the call returns.
 */
export function eyesUnlessAll(
  context: Pick<ApiContext, "gate" | "master">,
  caller: Caller | null,
  row: Row,
): Eyes | null {
  return viewerUnlessAll(context, caller, row) === null ? null : { caller, acls: context.gate.acls() };
}

function bytesOf({ body }: Reply): Uint8Array {
  if (typeof body === "string") return Buffer.from(body);
  return body instanceof Uint8Array ? body : Buffer.concat(body.pieces);
}
