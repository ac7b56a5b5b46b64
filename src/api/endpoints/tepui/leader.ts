// The endpoint at which clients find the leader, or wait for the next one.
import { badRequest, typedJson } from "../../http/reply.ts";
import type { Handler, RouteReply } from "../request.ts";

export const getLeader: Handler<"GET /tepui/v1/leader", null> = (
  { leaderReports },
  { query },
  { response },
) => {
  const after = query.get("after")?.trim();
  if (after === undefined) return typedJson(leaderReports.current());
  if (!/^\d{1,15}$/.test(after)) return badRequest("The parameter 'after' must be a term, such as 7");
  return new Promise<RouteReply<"GET /tepui/v1/leader"> | null>((resolve) => {
    const onClose = (): void => {
      drop();
      resolve(null);
    };
    const drop = leaderReports.respondAfter(Number(after), (report) => resolve(typedJson(report)));
    response.once("close", onClose);
  });
};
