// The endpoint at which clients find the leader, or wait for the next one.
import { badRequest, jsonReply } from "../../http/reply.ts";
import type { EndpointHandler } from "../request.ts";

export const getLeader: EndpointHandler = ({ leaderReports }, { query }, { response }) => {
  const after = query.get("after")?.trim();
  if (after === undefined) return jsonReply(leaderReports.current());
  if (!/^\d{1,15}$/.test(after)) return badRequest("The parameter 'after' must be a term, such as 7");
  return new Promise((resolve) => {
    const onClose = (): void => {
      drop();
      resolve(null);
    };
    const drop = leaderReports.respondAfter(Number(after), (report) => resolve(jsonReply(report)));
    response.once("close", onClose);
  });
};
