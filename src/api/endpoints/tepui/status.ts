// GET /tepui/v1/status, used by `tepui state`: this master's own view of itself and the Raft group. Every master serves
// it without confirmation from the others.

import { canBeConfined } from "../../../access/memberships.ts";
import { isMember } from "../../../access/workloads.ts";
import type { ApiContext } from "../../context.ts";
import { typedJson } from "../../http/reply.ts";
import type { MasterStatus } from "../../routes/status.ts";
import type { Handler } from "../request.ts";

export const statusReply: Handler<"ANY /tepui/v1/status"> = (context, { principal }) => {
  // Expiries name other principals. A restarted master does not know yet who is a member.
  const isInDoubt = principal !== null && canBeConfined(principal) && !context.stateAge.wasCurrent;
  const hidden = isMember(principal) || isInDoubt ? { expiries: [] } : {};
  return typedJson({ ...statusView(context), ...hidden });
};

function statusView(context: ApiContext): MasterStatus {
  const status = context.master.status();
  const { leader } = status;
  return {
    self: status.self,
    version: context.advertised().version,
    format: context.master.state().format,
    role: status.role,
    term: status.term,
    leader: leader === null ? null : { id: leader, apiAddress: context.memberApiAddress(leader) },
    ready: status.ready,
    commitIndex: status.commitIndex,
    appliedIndex: status.appliedIndex,
    lastIndex: status.lastIndex,
    events: status.events,
    clusterId: context.master.state().clusterId,
    groupId: status.groupId,
    impediment: status.impediment,
    archive: status.archive,
    openness: context.insecureReason,
    expiries: context.expiries(),
    disk: context.disk(),
    backup: context.backup(),
    uiPort: context.advertised().uiPort ?? null,
    members: status.members,
  };
}
