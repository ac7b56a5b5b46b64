// A freed address goes to no other container while an agent may still take it for a member of the old one's networks.
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SUBNET_ADDRESSES } from "../../../../src/agents/cluster-network/limits.ts";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import { Quarantine } from "../../../../src/agents/cluster-network/watching/quarantine.ts";
import { ADDRESS_QUARANTINE_MS, WATCHING_AGENTS_MIN } from "../../../../src/contract/network-table/limits.ts";

const ADDRESS = "10.240.0.2";

async function setUp(peers = WATCHING_AGENTS_MIN) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-quarantine-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const table = new NetworkTable();
  for (let at = 0; at < peers; at++)
    table.apply({ kind: "peer", subnet: `10.240.${at}.0/24`, address: `10.0.0.${at}` });
  await writeFile(join(dir, ADDRESS), "old\r\neth0");
  const quarantine = new Quarantine(dir, table);
  quarantine.setConnected(true);
  await quarantine.release((holder) => holder === "old");
  const isHeldAfter = async (ms: number, launcher = quarantine) => {
    vi.advanceTimersByTime(ms);
    await launcher.makeRoom(1, []);
    return (await readdir(dir)).includes(ADDRESS);
  };
  return { dir, table, quarantine, isHeldAfter };
}

test("a small cluster has no quarantine", async () => {
  const { isHeldAfter } = await setUp(WATCHING_AGENTS_MIN - 1);
  expect(await isHeldAfter(0)).toBe(false);
});

test("the time starts when the leader has removed the member", async () => {
  const { table, quarantine, isHeldAfter } = await setUp();
  table.apply({ kind: "member", address: ADDRESS, value: { networks: [], isReady: false } });
  quarantine.followTable();
  expect(await isHeldAfter(2 * ADDRESS_QUARANTINE_MS)).toBe(true);
  table.apply({ kind: "member", address: ADDRESS, value: null });
  quarantine.followTable();
  expect(await isHeldAfter(ADDRESS_QUARANTINE_MS - 1)).toBe(true);
  expect(await isHeldAfter(1)).toBe(false);
});

test("the time starts again after a partition", async () => {
  const { quarantine, isHeldAfter } = await setUp();
  vi.advanceTimersByTime(2 * ADDRESS_QUARANTINE_MS);
  quarantine.setConnected(false);
  quarantine.setConnected(true);
  expect(await isHeldAfter(ADDRESS_QUARANTINE_MS - 1)).toBe(true);
  expect(await isHeldAfter(1)).toBe(false);
});

test("a restarted agent keeps the quarantine until it has been connected for that long", async () => {
  const { dir, table, isHeldAfter } = await setUp();
  const restarted = new Quarantine(dir, table);
  await restarted.load();
  await restarted.release(() => true);
  expect(await isHeldAfter(2 * ADDRESS_QUARANTINE_MS, restarted)).toBe(true);
  restarted.setConnected(true);
  expect(await isHeldAfter(ADDRESS_QUARANTINE_MS - 1, restarted)).toBe(true);
  expect(await isHeldAfter(1, restarted)).toBe(false);
});

test.each([
  ["the same address", 1, [ADDRESS]],
  ["more addresses than are free", SUBNET_ADDRESSES, []],
])("a launch that needs %s waits for the end", async (_, count, requested) => {
  const { dir, quarantine } = await setUp();
  const waiting = quarantine.makeRoom(count, requested);
  vi.advanceTimersByTime(ADDRESS_QUARANTINE_MS);
  await waiting;
  expect(await readdir(dir)).toEqual([]);
});
