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
  const handed: MembershipChange[] = [];
  const changing = new PendingMembershipChange((change) => void handed.push(change));
  const outcome = changing.add(promote);
  changing.settle(before);
  await Promise.resolve();
  expect(handed).toEqual([promote]);
  changing.onOutcome({ ok: true, index: asIndex(5) });
  changing.settle(after);
  expect(await outcome).toEqual(after);
});

it("a rejected change is no longer pending", async () => {
  const changing = new PendingMembershipChange(() =>
    changing.onOutcome({ ok: false, reason: "not-caught-up" }),
  );
  await expect(changing.add(promote)).rejects.toMatchObject({ reason: "not-caught-up" });
  const again = changing.add(promote);
  await expect(changing.add(promote)).rejects.toMatchObject({ reason: "busy" });
  await expect(again).rejects.toMatchObject({ reason: "not-caught-up" });
});
