// A follower catches up over a slow link, with the default tuning: little is sent twice, and nobody loses contact.
import { describe, expect, it } from "vitest";
import { asIndex } from "../../../../src/kernel/ids.ts";
import type { SlowLink } from "../support/memory-network.ts";
import { type Host, NodeCluster } from "../support/node-cluster.ts";

const MB = 1_000_000;
const STEP_MS = 100;

interface Scenario {
  readonly by: "snapshot" | "entries";
  readonly megabits: number;
  readonly bytes: number;
  readonly entryBytes?: number;
  readonly roundTripMs?: number;
}

interface Transfer {
  readonly cluster: NodeCluster;
  readonly leader: Host;
  readonly follower: Host;
  readonly other: Host;
  readonly link: SlowLink;
  readonly bytes: number;
  /** The time that the link needs for these bytes. */
  readonly idealMs: number;
}

async function saveSnapshot(cluster: NodeCluster, { node, machine }: Host): Promise<void> {
  void node.saveSnapshot(asIndex(machine.indexes.at(-1) ?? 0), machine.image());
  await cluster.clock.advance(20);
}

/** The follower has just returned behind the slow link. Without the `other` member, the leader depends on it. */
async function startTransfer(scenario: Scenario): Promise<Transfer> {
  const { by, megabits, bytes, entryBytes = 4000, roundTripMs = 2 } = scenario;
  const cluster = new NodeCluster(3, { tuning: { trailingEntriesMax: 0 } });
  await cluster.start();
  const leader = cluster.leader();
  const [follower, other] = cluster.followers() as [Host, Host];
  cluster.kill(follower);
  await cluster.clock.advance(by === "snapshot" ? 31_000 : 100);
  const last = cluster.propose(...Array.from({ length: bytes / entryBytes }, () => "x".repeat(entryBytes)));
  await cluster.clock.until(() => leader.machine.indexes.at(-1) === last);
  if (by === "snapshot") await saveSnapshot(cluster, leader);
  const link = cluster.network.throttle(follower.id, megabits * MB);
  cluster.network.delayMs = roundTripMs / 2;
  cluster.restart(follower);
  await cluster.clock.until(() => link.bytes > 10_000);
  return { cluster, leader, follower, link, bytes, idealMs: (bytes * 8000) / (megabits * MB), other };
}

async function advanceUntil({ cluster }: Transfer, condition: () => boolean, limitMs: number): Promise<void> {
  for (let ms = 0; ms < limitMs && !condition(); ms += STEP_MS) await cluster.clock.advance(STEP_MS);
}

async function expectCatchUp(transfer: Transfer, limitMs: number): Promise<void> {
  const { leader, follower, link, bytes } = transfer;
  const hasAll = () => follower.machine.texts.length === leader.machine.texts.length;
  const leaderChanges = leader.machine.roles.length;
  await advanceUntil(transfer, hasAll, limitMs);
  expect(link.bytes / bytes).toBeLessThan(1.2);
  expect(hasAll()).toBe(true);
  expect(leader.machine.roles.slice(leaderChanges)).toEqual([]);
}

function campaignsOf({ machine }: Host): number {
  return machine.roles.filter(({ role }) => role !== "follower").length;
}

const LINKS = [
  { megabits: 1, bytes: 2 * MB, roundTripMs: 2 },
  { megabits: 6, bytes: 8 * MB, roundTripMs: 2 },
  { megabits: 100, bytes: 24 * MB, roundTripMs: 2 },
  { megabits: 1, bytes: 2 * MB, roundTripMs: 200 },
  { megabits: 100, bytes: 24 * MB, roundTripMs: 200 },
];

describe.each(["snapshot", "entries"] as const)("catching up by %s", (by) => {
  it.each(LINKS)(
    "fills $megabits Mbit/s with a round trip of $roundTripMs ms, and lets heartbeats pass",
    async (link) => {
      const transfer = await startTransfer({ by, ...link });
      transfer.cluster.kill(transfer.other);
      await expectCatchUp(transfer, 1.1 * transfer.idealMs + 25 * link.roundTripMs + 500);
      expect(campaignsOf(transfer.follower)).toBe(0);
      expect(transfer.link.longestWaitMs).toBeLessThan(600);
    },
  );

  it.each(["resets", "hangs"] as const)("resumes after the connection %s", async (fault) => {
    const transfer = await startTransfer({ by, megabits: 6, bytes: 4 * MB, roundTripMs: 20 });
    const { cluster, leader, follower, link, bytes, idealMs } = transfer;
    for (const share of [0.3, 0.6]) {
      await advanceUntil(transfer, () => link.bytes > share * bytes, 2 * idealMs);
      if (fault === "hangs") cluster.network.stall(leader.id, follower.id);
      else cluster.network.cut(leader.id, follower.id);
      cluster.network.heal();
    }
    await expectCatchUp(transfer, idealMs + 5000);
  });

  it("follows a link that becomes 20 times slower", async () => {
    const transfer = await startTransfer({ by, megabits: 40, bytes: 8 * MB });
    await advanceUntil(transfer, () => transfer.link.bytes > 5 * MB, transfer.idealMs);
    transfer.cluster.kill(transfer.other);
    transfer.link.bitsPerSecond /= 20;
    await advanceUntil(transfer, () => transfer.link.bytes > 7 * MB, 20_000);
    transfer.link.longestWaitMs = 0;
    await expectCatchUp(transfer, 12_000);
    expect(campaignsOf(transfer.follower)).toBe(0);
    expect(transfer.link.longestWaitMs).toBeLessThan(600);
  });

  it("does not resend to a follower whose disk is slow", async () => {
    const transfer = await startTransfer({ by, megabits: 6, bytes: 4 * MB });
    const { cluster, follower, link, idealMs } = transfer;
    await advanceUntil(transfer, () => link.bytes > MB, idealMs);
    follower.storage.delayMs = 3000;
    await cluster.clock.advance(2000);
    follower.storage.delayMs = 1;
    await expectCatchUp(transfer, idealMs + 3000);
  });
});

it("finishes the snapshot although newer ones are saved, and continues with entries", async () => {
  const transfer = await startTransfer({ by: "snapshot", megabits: 6, bytes: 4 * MB });
  const { cluster, leader, follower, idealMs } = transfer;
  for (let i = 0; i < 5; i++) {
    await cluster.clock.advance(500);
    cluster.propose(`write ${i}`);
    await cluster.clock.advance(20);
    await saveSnapshot(cluster, leader);
  }
  await expectCatchUp(transfer, idealMs);
  expect(follower.machine.restores).toHaveLength(1);
});

it.each([
  { megabits: 1, entryBytes: MB },
  { megabits: 6, entryBytes: 8 * MB },
])("keeps contact during an entry of $entryBytes bytes at $megabits Mbit/s", async (link) => {
  const transfer = await startTransfer({ by: "entries", bytes: 2 * link.entryBytes, ...link });
  transfer.cluster.kill(transfer.other);
  await expectCatchUp(transfer, 1.1 * transfer.idealMs);
  expect(campaignsOf(transfer.follower)).toBe(0);
});
