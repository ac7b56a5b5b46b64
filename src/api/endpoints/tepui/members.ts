// /tepui/v1/members, used by `tepui members`. GET lists the members and their replication progress. POST changes the
// membership or transfers leadership. Followers redirect to the leader.

import type { MemberId } from "../../../kernel/ids.ts";
import type {
  MembershipChange,
  MembersOutcome,
  MemberView,
  TransferOutcome,
} from "../../../master/members.ts";
import { type ApiContext, redirectTo } from "../../context.ts";
import { jsonReply, type Reply, tooLarge, typedJson } from "../../http/reply.ts";
import { MEMBERS_BODY_BYTES_MAX } from "../../limits.ts";
import type { Members, MembershipRefusal } from "../../routes/cluster.ts";
import type { ParsedBody } from "../../routes/index.ts";
import type { Handler } from "../request.ts";

type MembersRequest = { readonly kind: "transfer"; readonly to: MemberId | null } | MembershipChange;

export const changeMembers: Handler<"POST /tepui/v1/members"> = async (
  context,
  { body, parse, target, principal },
) => {
  if (Buffer.byteLength(body) > MEMBERS_BODY_BYTES_MAX)
    return tooLarge(MEMBERS_BODY_BYTES_MAX, "MEMBERS_BODY_BYTES_MAX");
  const parsed = parse();
  if (!parsed.ok) return parsed.error;
  const change = changeOf(parsed.value);
  const { master, logger } = context;
  // Logged here because Raft's configuration entries cannot record the principal.
  if (principal !== null) logger.info("membership change requested", { ...change, by: principal.name });
  if (change.kind === "remove" && losesQuorumWithout(master.members(), change.id))
    return refuse({ refused: "loses-quorum" });
  const refusal = await checkStoreKeys(context, change);
  if (refusal !== null) return refuse(refusal);
  // An agent learns of a new member with its next ping, and the master that it knows may be gone by then.
  context.announceMasters();
  if (change.kind === "transfer")
    return replyToTransfer(context, await master.transferLeadership(change.to), target);
  return replyToChange(context, await master.changeMembers(change), target);
};

/** The new configuration takes effect before it commits, so such a removal could not be undone. */
function losesQuorumWithout(members: readonly MemberView[], removed: MemberId): boolean {
  const voters = members.filter(({ id, kind }) => kind === "voter" && id !== removed);
  const silent = voters.filter(({ progress }) => progress?.isResponding === false);
  return silent.length > 0 && 2 * silent.length >= voters.length;
}

/** A master that cannot decrypt the secrets must not join or lead. One that is not running is checked at its promotion. */
async function checkStoreKeys({ master, storeKeys }: ApiContext, change: MembersRequest) {
  if (change.kind === "remove") return null;
  const id = change.kind === "transfer" ? change.to : change.id;
  const member = master.members().find((each) => each.id === id);
  const apiAddress = change.kind === "add-learner" ? change.contact.apiAddress : member?.apiAddress;
  if (id === null || apiAddress === undefined) return null;
  const missing = await storeKeys.missingOnCandidate({ id, apiAddress });
  if (missing === "unreachable" && change.kind === "promote" && member?.kind === "learner")
    return member.progress?.isResponding === true && member.progress.match > 0
      ? { refused: "store-keys-unknown" }
      : { refused: "not-caught-up" };
  return typeof missing === "string" || missing.length === 0
    ? null
    : { refused: "store-key-missing", missing };
}

export function listMembers(context: ApiContext): Reply<Members> {
  const { self, lastIndex, groupId } = context.master.status();
  return typedJson({ leader: self, lastIndex, groupId, members: context.master.members() });
}

function replyToChange(context: ApiContext, outcome: MembersOutcome, target: string): Reply<Members> {
  if (outcome.kind === "done") return listMembers(context);
  const { reason } = outcome;
  if (reason === "not-leader") return redirectToLeader(context, target);
  return refuse({ refused: reason }, reason === "lost-leadership" || reason === "stopped" ? 503 : 409);
}

function replyToTransfer(
  context: ApiContext,
  outcome: TransferOutcome,
  target: string,
): Reply<Pick<Members, "leader">> {
  if (outcome.kind === "done") return typedJson({ leader: outcome.leader });
  if (outcome.kind === "failed") return refuse({ refused: "transfer-failed" });
  return outcome.reason === "not-leader"
    ? redirectToLeader(context, target)
    : refuse({ refused: outcome.reason });
}

function redirectToLeader(context: ApiContext, target: string): Reply {
  const { leader, self } = context.master.status();
  return redirectTo(context, leader === self ? null : leader, target);
}

function refuse(refusal: MembershipRefusal, status = 409): Reply {
  return { ...jsonReply(refusal), status };
}

function changeOf(body: ParsedBody<"POST /tepui/v1/members">): MembersRequest {
  if (body.kind === "transfer") return { kind: body.kind, to: body.id ?? null };
  if (body.kind !== "add-learner") return body;
  const { kind, id, ...contact } = body;
  return { kind, id, contact };
}
