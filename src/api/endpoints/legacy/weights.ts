// `/weights`: GET lists the weights of roles, and PUT updates them.
import { decodeJson } from "../../../contract/codec/codec.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import { type ApiContext, confirmReply } from "../../context.ts";
import { badRequest, legacyJson, type Reply } from "../../http/reply.ts";
import { weightInfos } from "../../operator/weights.ts";
import type { CallParser, PathRequest } from "../request.ts";
import { wrapList } from "./wrap-list.ts";

export function getWeights(context: ApiContext, { target, jsonp }: PathRequest): Promise<Reply> {
  const listed = weightInfos(context.master.state()).map(({ role, weight }) => ({ role, weight }));
  return confirmReply(context, legacyJson(JSON.stringify(listed), jsonp), target);
}

export const parseUpdateWeights: CallParser<"UPDATE_WEIGHTS"> = ({ body }) => {
  const invalid = (error: string) =>
    badRequest(`Failed to parse update weights request JSON '${body}': ${error}`);
  const wrapped = wrapList(body, "weight_infos");
  if (wrapped === undefined) return invalid("syntax error");
  if (wrapped === null) return invalid("Unexpected JSON type parsed");
  const decoded = decodeJson(messageTypes.MasterCallUpdateWeights, wrapped);
  if (decoded.ok) return { type: "UPDATE_WEIGHTS", update_weights: decoded.value };
  return badRequest(`Failed to convert weights JSON array to protobuf '${body}': ${decoded.error}`);
};
