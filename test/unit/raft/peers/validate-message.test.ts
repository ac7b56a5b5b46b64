// A faulty member cannot exhaust the term space or refer to entries from a future term.
import { expect, it } from "vitest";
import { asIndex, asTerm, type MemberId } from "../../../../src/kernel/ids.ts";
import { TERM_JUMP_MAX, TERM_MAX } from "../../../../src/raft/limits.ts";
import type { Message } from "../../../../src/raft/messages.ts";
import { encodeMessage } from "../../../../src/raft/peers/codec.ts";
import { encodeHandshake } from "../../../../src/raft/peers/handshake.ts";
import { validateMessage } from "../../../../src/raft/peers/validate-message.ts";
import { bytes, memberId } from "../support/core-cluster.ts";
import { NodeCluster } from "../support/node-cluster.ts";
import { append, heartbeat, preVote, vote } from "../support/single-core.ts";

const own = asTerm(10);

it("accepts terms far ahead of ours, up to a limit", () => {
  for (const term of [1, 10, 11, 1_000_000, 10 + TERM_JUMP_MAX]) {
    expect(validateMessage(heartbeat(2, term), own)).toBeNull();
    expect(validateMessage(vote(2, term, [3, 1]), own)).toBeNull();
    expect(validateMessage(preVote(2, term, [3, 1]), own)).toBeNull();
  }
  for (const term of [11 + TERM_JUMP_MAX, Number.MAX_SAFE_INTEGER]) {
    expect(validateMessage(heartbeat(2, term), own)).toContain("faulty");
    expect(validateMessage(preVote(2, term, [3, 1]), own)).toContain("faulty");
  }
  expect(validateMessage(heartbeat(2, TERM_MAX + 1), asTerm(TERM_MAX))).toContain("faulty");
});

it("rejects logs and snapshots with a term newer than the sender's", () => {
  const membership = { voters: [memberId(1)], outgoing: [], learners: [], contacts: {} };
  const envelope = { from: memberId(2), to: memberId(1), term: own };
  const futureTerm = asTerm(11);
  const faulty: readonly Message[] = [
    vote(2, 10, [3, 11]),
    preVote(2, 10, [3, 11]),
    { ...envelope, kind: "pre-vote", forTerm: asTerm(12), lastIndex: asIndex(1), lastTerm: own },
    append(2, 10, [3, 11]),
    {
      ...envelope,
      kind: "append-rejected",
      prevIndex: asIndex(1),
      hintIndex: asIndex(1),
      hintTerm: futureTerm,
    },
    {
      ...envelope,
      kind: "snapshot-chunk",
      meta: { index: asIndex(5), term: futureTerm, membership },
      digest: "d",
      offset: 0,
      bytes: bytes("x"),
      done: true,
    },
  ];
  for (const message of faulty) expect(validateMessage(message, own)).toContain("refers to term");
});

it("disconnects a member that sends an implausible term, and the cluster keeps its term", async () => {
  const cluster = new NodeCluster(3);
  await cluster.start();
  const leader = cluster.leader();
  const [faultyMember] = cluster.followers();
  if (faultyMember === undefined) throw new Error("no follower");
  const before = leader.node.status().term;
  cluster.kill(faultyMember);
  const from: MemberId = faultyMember.id;
  for (let i = 0; i < 3; i++) {
    let closed = false;
    const connection = cluster.network.host(from).dial(leader.id, {
      onFrame: () => undefined,
      onClose: () => {
        closed = true;
      },
    });
    await cluster.clock.advance(5);
    connection.send(
      encodeHandshake({ clusterName: "test", from, to: leader.id, address: from, groupId: null }),
    );
    const term = asTerm(Number.MAX_SAFE_INTEGER - i);
    connection.send(encodeMessage({ kind: "heartbeat-reply", from, to: leader.id, term, round: 0 }));
    await cluster.clock.advance(20);
    expect(closed).toBe(true);
  }
  await cluster.clock.advance(1000);
  expect(leader.node.status()).toMatchObject({ role: "leader", term: before });
  expect(cluster.warnings.some(({ fields }) => String(fields?.reason).includes("faulty"))).toBe(true);
});
