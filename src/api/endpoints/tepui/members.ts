// /tepui/v1/members, used by `tepui members`. GET lists the members and their replication progress. POST changes the
// membership or transfers leadership. Followers redirect to the leader.
import { optional, required, text } from "../../../contract/schema/combinators.ts";
import {
  converted,
  explained,
  literal,
  nullable,
  readRequest,
  shape,
} from "../../../contract/schema/requests.ts";
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../../kernel/address.ts";
import { asId, type MemberId } from "../../../kernel/ids.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import type {
  MembershipChange,
  MembersOutcome,
  MemberView,
  TransferOutcome,
} from "../../../master/members.ts";
import { type ApiContext, redirectTo } from "../../context.ts";
import { badRequest, legacyJson, type Reply, tooLarge } from "../../http/reply.ts";
import { ID_CHARACTERS_MAX, MEMBERS_BODY_BYTES_MAX } from "../../limits.ts";
import type { PathRequest } from "../request.ts";

type MembersRequest = { readonly kind: "transfer"; readonly to: MemberId | null } | MembershipChange;

export async function changeMembers(
  context: ApiContext,
  { body, target, principal }: PathRequest,
): Promise<Reply> {
  if (Buffer.byteLength(body) > MEMBERS_BODY_BYTES_MAX)
    return tooLarge(MEMBERS_BODY_BYTES_MAX, "MEMBERS_BODY_BYTES_MAX");
  const change = parseMembersRequest(body);
  if (typeof change === "string") return badRequest(change);
  const { master, logger } = context;
  // Logged here because Raft's configuration entries cannot record the principal.
  if (principal !== null) logger.info("membership change requested", { ...change, by: principal.name });
  if (change.kind === "remove" && losesQuorumWithout(master.members(), change.id))
    return json({ refused: "loses-quorum" }, 409);
  const refusal = await checkStoreKeys(context, change);
  if (refusal !== null) return json(refusal, 409);
  // An agent learns of a new member with its next ping, and the master that it knows may be gone by then.
  context.announceMasters();
  if (change.kind === "transfer")
    return replyToTransfer(context, await master.transferLeadership(change.to), target);
  return replyToChange(context, await master.changeMembers(change), target);
}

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

export function listMembers(context: ApiContext): Reply {
  const { self, lastIndex, groupId } = context.master.status();
  return json({ leader: self, lastIndex, groupId, members: context.master.members() });
}

function replyToChange(context: ApiContext, outcome: MembersOutcome, target: string): Reply {
  if (outcome.kind === "done") return listMembers(context);
  const { reason } = outcome;
  if (reason === "not-leader") return redirectToLeader(context, target);
  return json({ refused: reason }, reason === "lost-leadership" || reason === "stopped" ? 503 : 409);
}

function replyToTransfer(context: ApiContext, outcome: TransferOutcome, target: string): Reply {
  if (outcome.kind === "done") return json({ leader: outcome.leader });
  if (outcome.kind === "failed") return json({ refused: "transfer-failed" }, 409);
  return outcome.reason === "not-leader"
    ? redirectToLeader(context, target)
    : json({ refused: outcome.reason }, 409);
}

function redirectToLeader(context: ApiContext, target: string): Reply {
  const { leader, self } = context.master.status();
  return redirectTo(context, leader === self ? null : leader, target);
}

function json(value: object, status = 200): Reply {
  return { ...legacyJson(JSON.stringify(value), null), status };
}

/** The names that `tepui master --member` can express. */
const MEMBER_ID = explained(
  converted(
    text({ maxLength: ID_CHARACTERS_MAX, matches: (name) => /^[^\s=,;]+$/.test(name) }),
    asId<MemberId>,
  ),
  `"id" must be a member's name: 1 to ${ID_CHARACTERS_MAX} characters without spaces, "=", "," and ";"`,
);

function address(field: string, defaultPort: number) {
  const normalized = converted(text({ maxLength: ID_CHARACTERS_MAX }), (value) => {
    const parsed = parseAddress(value, defaultPort);
    return parsed.ok ? formatAddress(parsed.value) : undefined;
  });
  return required(explained(normalized, `"${field}" must be host:port`));
}

const TRANSFER = shape<{ kind: "transfer"; id?: MemberId | null }>({
  kind: required(literal(["transfer"])),
  id: optional(nullable(MEMBER_ID)),
});
const CHANGE = shape<{ id: MemberId; kind: MembershipChange["kind"] }>(
  {
    id: required(MEMBER_ID),
    kind: required(
      explained(
        literal(["add-learner", "promote", "remove"]),
        '"kind" must be add-learner, promote, remove or transfer',
      ),
    ),
  },
  { expected: "Expecting a JSON object" },
);
const CONTACT = shape<{ raftAddress: string; apiAddress: string }>({
  raftAddress: address("raftAddress", DEFAULT_PORTS.raft),
  apiAddress: address("apiAddress", DEFAULT_PORTS.api),
});

/** Returns the requested change, or a validation error. */
function parseMembersRequest(body: string): MembersRequest | string {
  const json = parseJson(body);
  const transfer = readRequest(TRANSFER, json);
  if (transfer.ok) return { kind: "transfer", to: transfer.value.id ?? null };
  const change = readRequest(CHANGE, json);
  if (!change.ok) return change.error;
  const { kind, id } = change.value;
  if (kind !== "add-learner") return { kind, id };
  const contact = readRequest(CONTACT, json);
  return contact.ok ? { kind, id, contact: contact.value } : contact.error;
}
