// What it costs to bring agents to the leader's table, and what happens if one is slow or wrong.
import { pack } from "msgpackr";
import { expect, onTestFinished, test } from "vitest";
import { fencedIn } from "../../../../src/agents/cluster-network/fences.ts";
import { decodeAgentFrame } from "../../../../src/api/agents/messages.ts";
import { AgentLinks } from "../../../../src/api/index.ts";
import { TABLE_KEY_CHARACTERS_MAX } from "../../../../src/contract/limits.ts";
import type { Entry } from "../../../../src/contract/network-table/frames.ts";
import { HashTree } from "../../../../src/contract/network-table/hash-tree.ts";
import { REPLAYED_ENTRIES_MIN, TRANSFER_UNSENT_BYTES_MAX } from "../../../../src/host/network/limits.ts";
import { Publisher } from "../../../../src/host/network/publisher.ts";
import { randomUuid, seededRandom } from "../../../../src/kernel/random.ts";
import { settle, TableAgent } from "./agent.ts";

/** The aliases do not compress. */
function members(from: number, to: number, isReady = true): readonly Entry[] {
  return Array.from({ length: to - from }, (_, i) => from + i).map((n) => [
    `member 10.240.${n >> 8}.${n & 255}`,
    { networks: [{ name: "cluster", aliases: [randomUuid(seededRandom(n))] }], isReady },
  ]);
}

async function lead(entries: readonly Entry[], agents: readonly TableAgent[]) {
  const links = new AgentLinks();
  const publisher = new Publisher(links.subscribers, (error) => expect.unreachable(String(error)));
  links.onSubscribe = (link) => publisher.subscribe(link);
  links.onHashes = (link, frame) => publisher.receive(link, frame);
  onTestFinished(() => publisher.stop());
  await publisher.publish(entries);
  for (const agent of agents) agent.connect(links);
  const isEqual = ({ table }: TableAgent) =>
    table.members.size === publisher.entries.size &&
    [...table.members].every(
      ([address, value]) =>
        JSON.stringify(publisher.entries.get(`member ${address}`)) === JSON.stringify(value),
    );
  return { links, publisher, isEqual };
}

async function setUp(size: number) {
  const agents = [new TableAgent(), new TableAgent()] as const;
  const leader = await lead(members(0, size), agents);
  await settle(agents);
  return { ...leader, agents, first: agents[0], second: agents[1] };
}

test("after a failover in mid-update, one agent is asked, and all get only the difference", async () => {
  const { agents, first, second } = await setUp(10_000);
  expect(second.bytes).toBeGreaterThan(200_000);
  const { links, publisher, isEqual } = await lead(
    [...members(200, 10_100), ...members(100, 200, false)],
    [first],
  );
  await expect.poll(() => first.unread.length, { timeout: 20_000 }).toBe(2);
  first.read();
  await publisher.publish([...members(0, 10), ...members(500, 510, false)]);
  await settle([first]);
  await settle([second.connect(links)]);
  expect(agents.map(isEqual)).toEqual([true, true]);
  expect([first.snapshots, second.snapshots, second.responses]).toEqual([0, 0, []]);
  expect(second.bytes).toBeLessThan(10_000);
  expect(first.bytes).toBeLessThan(300 * 1_000);
});

test("an agent that reconnects gets the changes that it missed, while the leader retains them", async () => {
  const { links, publisher, isEqual, first, second } = await setUp(500);
  for (const agent of [first, second]) agent.disconnect();
  for (let i = 0; i < 5; i++) await publisher.publish(members(i, i + 1, false));
  await settle([first.connect(links)]);
  expect([isEqual(first), first.responses]).toEqual([true, []]);
  expect(first.bytes).toBeLessThan(5 * 300);
  for (let i = 0; i < REPLAYED_ENTRIES_MIN / 100; i++)
    await publisher.publish(members(100, 200, i % 2 === 1));
  await settle([first, second.connect(links)]);
  expect([isEqual(first), isEqual(second), second.snapshots]).toEqual([true, true, 0]);
  expect(second.responses).toContain("network-hashes");
});

test("an agent that does not respond delays the others only briefly", async () => {
  const { agents, first, second } = await setUp(50);
  const { isEqual } = await lead(members(1, 51), agents);
  await settle([second]);
  await settle([first]);
  expect([...agents.map(isEqual), first.snapshots, second.snapshots]).toEqual([true, true, 0, 0]);
});

test("a wrong difference never takes effect, and a barrier waits for the snapshot", async () => {
  const { first, second } = await setUp(50);
  const before = second.rows();
  // The leader then misses the entry that it must remove.
  first.alter = (response) => ("hashes" in response ? { ...response, hashes: [] } : response);
  const next = await lead(members(1, 51), [first]);
  await settle([first]);
  second.connect(next.links).unread.push(pack({ kind: "network-changes", changes: [], barrier: 7 }));
  await expect.poll(() => second.unread.length, { timeout: 20_000 }).toBe(4);
  second.read();
  expect([second.rows(), second.barriers, second.responses]).toEqual([
    before,
    [],
    ["network-snapshot-wanted"],
  ]);
  await settle([second]);
  expect([next.isEqual(second), second.barriers, second.snapshots]).toEqual([true, [7], 1]);
});

test("a slow reader's buffer is bounded, and the other agents do not wait for it", async () => {
  const { publisher, isEqual, first, second } = await setUp(1);
  for (let i = 0; i < 40; i++) {
    await publisher.publish(members(i * 150, (i + 1) * 150));
    second.read();
  }
  expect(isEqual(second)).toBe(true);
  expect(Buffer.concat(first.unread).length).toBeLessThan(TRANSFER_UNSENT_BYTES_MAX + 10_000);
  await settle([first]);
  expect(isEqual(first)).toBe(true);
});

test("the newest fence keeps its ports, in whichever order the fences arrive", async () => {
  const fence = (at: number): Entry => [
    `fence ${at}`,
    { subnet: null, addresses: [], hosts: [`10.0.0.${at}`], ports: [{ begin: 0, end: 65_535 }], at },
  ];
  const agent = new TableAgent();
  for (const entries of [[fence(2)], [fence(1), fence(2)]]) {
    await lead(entries, [agent]);
    await settle([agent]);
  }
  expect([agent.table.fences.size, fencedIn(agent.table).ports.has("10.0.0.2 . 80")]).toEqual([2, true]);
});

test("the digest is the same in every release", () => {
  const tree = new HashTree();
  for (const key of ["backend 10.240.0.2 db.svc", "backend 10.240.0.3 db.svc"]) tree.set([key, true]);
  expect(tree.digest()).toBe("ZAtcwSUujmjbPolBR35hvEDai1Ja5Bow");
});

test("malformed hashes are not a frame", () => {
  const isValid = (hashes: unknown) =>
    decodeAgentFrame(pack({ kind: "network-hashes", digest: "d", nodes: [0], hashes })) !== null;
  const key = "k".repeat(TABLE_KEY_CHARACTERS_MAX);
  expect(isValid([[[key, "h"]]])).toBe(true);
  expect([[[[`${key}k`, "h"]]], [[[1, "h"]]], [[null]], [1], null].filter(isValid)).toEqual([]);
});
