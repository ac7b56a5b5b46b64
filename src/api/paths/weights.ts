// `/weights`: GET lists the weights of roles, and PUT updates them.
import { decodeJson } from "../../contract/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { type ApiContext, confirmed } from "../context.ts";
import { badRequest, legacyJson, type Reply } from "../http/reply.ts";
import { weightInfos } from "../operator/weights.ts";
import type { CallReader, PathRequest } from "./request.ts";
import { wrappedList } from "./wrapped-list.ts";

export function weights(context: ApiContext, { target, jsonp }: PathRequest): Promise<Reply> {
  const listed = weightInfos(context.master.state()).map(({ role, weight }) => ({ role, weight }));
  return confirmed(context, legacyJson(JSON.stringify(listed), jsonp), target);
}

export const readWeights: CallReader<"UPDATE_WEIGHTS"> = ({ body }) => {
  const refused = (problem: string) =>
    badRequest(`Failed to parse update weights request JSON '${body}': ${problem}`);
  const wrapped = wrappedList(body, "weight_infos");
  if (wrapped === undefined) return refused("syntax error");
  if (wrapped === null) return refused("Unexpected JSON type parsed");
  const decoded = decodeJson(messageTypes.MasterCallUpdateWeights, wrapped);
  if (decoded.ok) return { type: "UPDATE_WEIGHTS", update_weights: decoded.value };
  return badRequest(`Failed to convert weights JSON array to protobuf '${body}': ${decoded.error}`);
};
