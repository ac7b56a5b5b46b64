// A corrupt log is truncated only if other voters exist to repair it.
import { expect, test } from "vitest";
import { asId, asIndex, asTerm, type MemberId } from "../../../src/kernel/ids.ts";
import { type CorruptLog, LogCorruptionError } from "../../../src/log/index.ts";
import { encodeMembership } from "../../../src/master/storage/membership-header.ts";
import { repairWithPeers } from "../../../src/master/storage/repair-choice.ts";
import { packMembership } from "../../../src/raft/index.ts";
import { Machine, point } from "../log/fixture.ts";

const [a, b] = [asId<MemberId>("a"), asId<MemberId>("b")];

/** A log without a snapshot, with one membership entry for each list of voters. */
function corruptLog(...voters: (readonly MemberId[])[]): CorruptLog {
  const entries = voters.map((each, at) => {
    const body = packMembership({ voters: each, outgoing: [], learners: [], contacts: {} });
    const payload = new Uint8Array([0xc1, 1, ...body]);
    return { index: asIndex(at + 1), term: asTerm(1), payload };
  });
  const noOp = { index: asIndex(entries.length + 1), term: asTerm(1), payload: new Uint8Array(0) };
  return {
    corruption: new LogCorruptionError("f", 0, "why"),
    entries: [...entries, noOp],
    readSnapshot: async () => undefined,
  };
}

test("truncates with several initial members, and refuses with one", async () => {
  expect(await repairWithPeers(a, [a, b])(corruptLog())).toBe("cut");
  expect(await repairWithPeers(a, [a])(corruptLog())).toBe("refuse");
});

test("truncates on a joining member", async () => {
  expect(await repairWithPeers(a, [])(corruptLog())).toBe("cut");
});

test("prefers the newest membership in the log to the configured one", async () => {
  expect(await repairWithPeers(a, [a, b])(corruptLog([a, b], [a]))).toBe("refuse");
  expect(await repairWithPeers(a, [a])(corruptLog([a], [a, b]))).toBe("cut");
});

test("prefers the snapshot's membership to that of an earlier entry", async () => {
  const machine = new Machine();
  const { log } = await machine.open();
  const alone = encodeMembership({ voters: [a], outgoing: [], learners: [], contacts: {} });
  await machine.run(log.writeSnapshot(point(9), [alone]));
  const readSnapshot = () => log.readSnapshot();
  const choose = repairWithPeers(a, [a, b]);
  expect(await machine.run(choose({ ...corruptLog([a, b]), readSnapshot }))).toBe("refuse");
  const later = corruptLog([a], [a, b]).entries.map((each) => ({ ...each, index: asIndex(each.index + 8) }));
  expect(await machine.run(choose({ ...corruptLog(), entries: later, readSnapshot }))).toBe("cut");
});

test("truncates on a learner", async () => {
  expect(await repairWithPeers(a, [a])(corruptLog([b]))).toBe("cut");
});
