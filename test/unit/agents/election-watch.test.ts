// Which agents ask the followers, and when.
import { expect, test } from "vitest";
import { ElectionWatch } from "../../../src/agents/election-watch.ts";
import { ReconnectDelays } from "../../../src/api/agents/reconnect-delays.ts";
import { AGENT_PING_INTERVAL_MS, AGENT_SILENCE_MS_MAX } from "../../../src/api/limits.ts";
import type { LeaderReport } from "../../../src/contract/election/protocol.ts";
import { type AskLeader, LeaderTracker } from "../../../src/contract/election/tracker.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";

function fleet(size: number) {
  const [clock, delays] = [new VirtualClock(), new ReconnectDelays()];
  const held: ((report: LeaderReport) => void)[] = [];
  const ask: AskLeader = () => new Promise((resolve) => held.push(resolve));
  const moves: string[] = [];
  const agents = Array.from({ length: size }, () => {
    const tracker = new LeaderTracker(["a", "b", "c"], clock);
    const watch = new ElectionWatch({ tracker, ask }, (leader) => moves.push(leader));
    watch.onDial("a");
    return watch;
  });
  const register = (term?: string) => {
    for (const each of agents) each.onRegistered("a", term, delays.next(size) > 0);
  };
  const ping = async () => {
    for (const each of agents) each.onFrame(AGENT_SILENCE_MS_MAX);
    await clock.advance(AGENT_PING_INTERVAL_MS);
  };
  return { clock, held, moves, register, ping };
}

test("only 200 agents ask the followers while the leader pings, and all of them once it stops", async () => {
  const { clock, held, moves, register, ping } = fleet(500);
  await clock.advance(10_000);
  expect(held).toHaveLength(0);
  register("5 g");
  for (let i = 0; i < 3; i++) await ping();
  expect(held).toHaveLength(2 * 200);
  await clock.advance(1_000);
  expect([held.length, moves]).toEqual([2 * 500, []]);
  for (const respond of held) respond({ leader: "b", term: 6, groupId: "g" });
  await clock.advance(0);
  expect(moves).toEqual(Array(500).fill("b"));
});

test("the agents of an older master ask nobody", async () => {
  const { clock, held, register, ping } = fleet(3);
  register();
  await ping();
  await clock.advance(60_000);
  expect(held).toHaveLength(0);
});
