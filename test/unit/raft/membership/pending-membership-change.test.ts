// The promise of a pending membership change.
import { expect, it } from "vitest";
import { asIndex } from "../../../../src/kernel/ids.ts";
import { votersOnly } from "../../../../src/raft/membership/membership.ts";
import { PendingMembershipChange } from "../../../../src/raft/membership/pending-membership-change.ts";
import type { MembershipChange } from "../../../../src/raft/types.ts";
import { memberId } from "../support/core-cluster.ts";

const before = votersOnly([1].map(memberId));
const after = votersOnly([1, 2].map(memberId));
const promote: MembershipChange = { kind: "promote", id: memberId(2) };

it("a membership that the leader appends on its own does not resolve a change that has not started", async () => {
  const submitted: MembershipChange[] = [];
  const pending = new PendingMembershipChange((change) => void submitted.push(change));
  const outcome = pending.add(promote);
  pending.settle(before);
  await Promise.resolve();
  expect(submitted).toEqual([promote]);
  pending.onOutcome({ ok: true, index: asIndex(5) });
  pending.settle(after);
  expect(await outcome).toEqual(after);
});

it("a rejected change is no longer pending", async () => {
  const pending = new PendingMembershipChange(() =>
    pending.onOutcome({ ok: false, reason: "not-caught-up" }),
  );
  await expect(pending.add(promote)).rejects.toMatchObject({ reason: "not-caught-up" });
  const again = pending.add(promote);
  await expect(pending.add(promote)).rejects.toMatchObject({ reason: "busy" });
  await expect(again).rejects.toMatchObject({ reason: "not-caught-up" });
});
