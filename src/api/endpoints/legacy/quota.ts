// `/quota`: GET lists the quotas, POST sets one for a role that has none, and DELETE `/quota/ROLE` removes one.
import { decodeJson, encodeJson } from "../../../contract/codec/codec.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import { tryDecodeUri } from "../../../kernel/uri.ts";
import { type ApiContext, confirmReply } from "../../context.ts";
import { badRequest, legacyJson, type Reply } from "../../http/reply.ts";
import { quotaStatus, removeQuotaErrorPrefix } from "../../operator/quotas.ts";
import type { CallParser, PathRequest } from "../request.ts";

export function getQuota(context: ApiContext, { target, jsonp }: PathRequest): Promise<Reply> {
  const json = encodeJson(messageTypes.QuotaStatus, quotaStatus(context.master.state()));
  return confirmReply(context, legacyJson(json, jsonp), target);
}

export const parseSetQuota: CallParser<"SET_QUOTA"> = ({ body }) => {
  const decoded = decodeJson(messageTypes.QuotaRequest, body);
  if (decoded.ok) return { type: "SET_QUOTA", set_quota: { quota_request: decoded.value } };
  return badRequest(`Failed to parse set quota request JSON '${body}': ${decoded.error}`);
};

/** The role is the whole rest of the path, because it may contain slashes. */
export const parseRemoveQuota: CallParser<"REMOVE_QUOTA"> = ({ rest, target }) => {
  const role = tryDecodeUri(rest.slice(1));
  if (role !== null && role !== "") return { type: "REMOVE_QUOTA", remove_quota: { role } };
  return badRequest(`${removeQuotaErrorPrefix(target)}: Expecting 'quota/<role>' in the path`);
};
