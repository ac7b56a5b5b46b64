// Builders for the handlers of operator calls that return a message.
import { type Chunks, COMPOSERS } from "../../contract/codec/composer.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterResponse } from "../../contract/types.ts";
import type { ClusterState } from "../../state/model.ts";
import { type ApiContext, confirmReply, replyIfConfirmed } from "../context.ts";
import { CONTENT_TYPES, encode, type Format } from "../http/formats.ts";
import { longMessage, message, type Reply } from "../http/reply.ts";
import type { ListName } from "../lists/queries.ts";
import type { CallHandler } from "./exchange.ts";

/** For data local to this master, which needs no leadership confirmation. */
export function localHandler(respond: (context: ApiContext) => MasterResponse): CallHandler {
  return ({ context, format }) => messageReply(format, respond(context));
}

/** For small responses that are read directly from the state. */
export function stateHandler(
  respond: (state: ClusterState, context: ApiContext) => MasterResponse,
): CallHandler {
  return ({ context, format, target }) =>
    confirmReply(context, messageReply(format, respond(context.master.state(), context)), target);
}

/** For lists that grow with the cluster. */
export function listHandler(
  name: ListName,
  type: "GET_STATE" | "GET_AGENTS" | "GET_FRAMEWORKS" | "GET_EXECUTORS" | "GET_TASKS",
): CallHandler {
  return async ({ context, format, target }) => {
    const reply = (list: Chunks): Reply => {
      const parts = { [`get_${name}`]: list };
      const pieces = COMPOSERS[format].message<MasterResponse>(messageTypes.MasterResponse, { type }, parts);
      return longMessage(CONTENT_TYPES[format], { pieces, backlog: context.backlog });
    };
    return replyIfConfirmed(
      context,
      await context.reads.query({ kind: "message", name, format }),
      reply,
      target,
    );
  };
}

export function messageReply(format: Format, response: MasterResponse): Reply {
  return message(CONTENT_TYPES[format], encode(messageTypes.MasterResponse, format, response));
}
