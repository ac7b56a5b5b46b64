// The endpoint at which clients find the leader, or wait for the next one.
import type { LeaderReport } from "../../../contract/election/protocol.ts";
import { badRequest, legacyJson, type Reply } from "../../http/reply.ts";
import type { EndpointHandler } from "../request.ts";

export const getLeader: EndpointHandler = ({ leaderReports }, { query }, { response }) => {
  const after = query.get("after")?.trim();
  if (after === undefined) return toReply(leaderReports.current());
  if (!/^\d{1,15}$/.test(after)) return badRequest("The parameter 'after' must be a term, such as 7");
  return new Promise((resolve) => {
    const onClose = (): void => {
      drop();
      resolve(null);
    };
    const drop = leaderReports.respondAfter(Number(after), (report) => resolve(toReply(report)));
    response.once("close", onClose);
  });
};

function toReply(report: LeaderReport): Reply {
  return legacyJson(JSON.stringify(report), null);
}
