// Reads and changes the Raft membership of the masters.

import type { Input, Output } from "../../contract/calls/route-request.ts";
import { expectOk, Retry } from "./http.ts";
import {
  type ClusterTarget,
  hasLostLeadership,
  NOT_ACCEPTED,
  retryOnLeader,
  unknownOutcomeError,
} from "./masters.ts";

const PATH = "/tepui/v1/members";
/** The leader responds once the change is committed. A leader that cannot commit steps down much earlier. */
const CHANGE_TIMEOUT_MS = 60_000;
const BUSY = new Retry(
  "another membership change is still in progress; check that a majority of the voters are up",
);

type Listing = Output<"GET /tepui/v1/members">;
export type Member = Omit<Listing["members"][number], "id"> & { readonly id: string };
export type MembersView = Omit<Listing, "members"> & { readonly members: readonly Member[] };
export type MembershipChange = Input<"POST /tepui/v1/members">["body"];

export type MembershipResult =
  { readonly kind: "done" } | { readonly kind: "rejected"; readonly reason: string };

/** Retries while the responding leader has been removed but has not yet transferred leadership. */
export function fetchMembers(target: ClusterTarget): Promise<MembersView> {
  return retryOnLeader(target, PATH, {}, (response) => {
    if (response === null) return new Retry("the leader is not responding");
    const view = response.status === 200 ? (JSON.parse(response.text) as MembersView) : null;
    if (view?.members.some(({ id }) => id === view.leader)) return view;
    return new Retry(`${response.url}: HTTP ${response.status} ${response.text}`);
  });
}

/**
 * Waits for any other membership change to finish. If the leader is lost before it responds, the next leader's membership
 * shows whether the change must be sent again.
 * @throws Error on timeout, or if the outcome is unknown
 */
export async function changeMembers(
  change: MembershipChange,
  target: ClusterTarget,
): Promise<MembershipResult> {
  for (;;) {
    const result = await sendChange(change, target);
    if (result !== null) return result;
    const view = await fetchMembers(target).catch(() => null);
    if (view !== null && isApplied(change, view)) return { kind: "done" };
    if (view === null || performance.now() > target.deadlineMs)
      throw unknownOutcomeError("tepui members list");
  }
}

/** Null if the outcome is unknown. */
function sendChange(change: MembershipChange, target: ClusterTarget): Promise<MembershipResult | null> {
  return retryOnLeader<MembershipResult | null>(
    target,
    PATH,
    { body: change, timeoutMs: CHANGE_TIMEOUT_MS },
    (response) => {
      const reason =
        response?.status === 409 || response?.status === 503 ? rejectionReason(response.text) : null;
      if (response === null || (response.status === 503 && reason !== null)) return null;
      if (hasLostLeadership(response)) return NOT_ACCEPTED;
      if (reason === "busy") return BUSY;
      if (reason !== null) return { kind: "rejected", reason };
      expectOk(response);
      return { kind: "done" };
    },
  );
}

function isApplied(change: MembershipChange, { leader, members }: MembersView): boolean {
  const member = members.find(({ id }) => id === change.id);
  switch (change.kind) {
    case "add-learner":
      return member?.kind === "learner" && member.raftAddress === change.raftAddress;
    case "promote":
      return member?.kind === "voter";
    case "remove":
      return member === undefined;
    case "transfer":
      return leader === change.id;
  }
}

function rejectionReason(text: string): string | null {
  try {
    const refused = (JSON.parse(text) as { refused?: unknown }).refused;
    return typeof refused === "string" ? refused : null;
  } catch {
    return null;
  }
}
