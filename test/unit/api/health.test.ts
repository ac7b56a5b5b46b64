// The leader records conditions of masters and agents only for changes that last.

import { expect, test } from "vitest";
import { HealthMonitor } from "../../../src/api/health/monitor.ts";
import { CONDITION_CLEAR_MS, CONDITION_RAISE_MS } from "../../../src/api/limits.ts";
import { type DiskPressure, diskPressureOf } from "../../../src/contract/metrics/disk-pressure.ts";
import { findUiPorts } from "../../../src/host/daemons/local-cluster.ts";
import type { Master } from "../../../src/master/types.ts";
import type { Command } from "../../../src/state/commands.ts";
import { Cluster } from "../state/support/cluster.ts";
import { sendRequest } from "./support/client.ts";
import { FakeAgent } from "./support/fake-agent.ts";
import { startApi } from "./support/fixture.ts";
import { ManualClock } from "./support/manual-clock.ts";

const GIB = 1024 ** 3;
/** A change is noticed at the next check. */
const [RAISE_MS, CLEAR_MS] = [CONDITION_RAISE_MS + 2_000, CONDITION_CLEAR_MS + 2_000];

/** A leader m1 whose follower m2 the test controls. */
function monitored() {
  const [cluster, clock] = [new Cluster(), new ManualClock()];
  const m2 = {
    match: 7,
    healing: false,
    isResponding: true,
    disk: "none" as DiskPressure | null,
    lackingKeys: [] as string[],
  };
  const members = () => [
    { id: "m1", kind: "voter", progress: null },
    { id: "m2", kind: "voter", progress: m2 },
  ];
  const master = {
    state: () => cluster.state,
    members,
    status: () => ({ members: members(), commitIndex: 7 }),
    submit: (command: Command) => cluster.do(command),
  } as unknown as Master;
  const monitor = new HealthMonitor({
    master,
    clock,
    diskPressureOf: async ({ id }) => (id === "m2" ? m2.disk : "none"),
    mastersLackingKeys: async () => m2.lackingKeys,
  });
  monitor.start();
  const start = cluster.state.eventCount;
  async function wait(ms: number) {
    for (let waited = 0; waited < ms; waited += 1_000) {
      clock.advance(1_000);
      await Promise.resolve();
    }
    return [...cluster.state.conditions.keys()];
  }
  return { cluster, monitor, m2, wait, written: () => cluster.state.eventCount - start };
}

test("a healthy cluster and a short outage write nothing", async () => {
  const { m2, wait, written } = monitored();
  for (let i = 0; i < 10; i++) {
    m2.isResponding = false;
    await wait(CONDITION_RAISE_MS - 1_000);
    m2.isResponding = true;
    await wait(10_000);
  }
  expect(written()).toBe(0);
});

test("a master that has restarted is cleared as soon as it was recorded, and in a crash loop only once it stays up", async () => {
  const { cluster, m2, wait, written } = monitored();
  m2.isResponding = false;
  expect(await wait(RAISE_MS)).toEqual(["master/down/m2"]);
  m2.isResponding = true;
  expect(await wait(RAISE_MS)).toEqual([]);
  for (let i = 0; i < 10; i++) {
    m2.isResponding = false;
    expect(await wait(RAISE_MS)).toEqual(["master/down/m2"]);
    m2.isResponding = true;
    await wait(10_000);
  }
  expect([...cluster.state.conditions.values()]).toMatchObject([{ voters: ["m1", "m2"] }]);
  expect(await wait(CLEAR_MS)).toEqual([]);
  expect(written()).toBe(4);
});

test("a follower that stays behind the commit index is lagging", async () => {
  const { m2, wait } = monitored();
  m2.match = 6;
  expect(await wait(RAISE_MS)).toEqual(["master/lagging/m2"]);
});

test("a new leader keeps a disk's condition until it gets a report", async () => {
  const { monitor, m2, wait } = monitored();
  m2.disk = "full";
  const full = ["master/disk-low/m2", "master/disk-full/m2"];
  expect(await wait(2 * RAISE_MS)).toEqual(full);
  m2.disk = null;
  monitor.start();
  expect(await wait(2 * CLEAR_MS)).toEqual(full);
  m2.disk = "low";
  expect(await wait(2 * CLEAR_MS)).toEqual(["master/disk-low/m2"]);
});

test("an agent reports its disk with a pong, and its removal clears the condition", async () => {
  const { master, clock, port } = await startApi({}, new ManualClock(), { disk: () => null });
  master.members = () => [];
  const agent = new FakeAgent(port);
  agent.register();
  const { agentId } = await agent.nextOf("registered");
  agent.respondsToPings = false;
  agent.send({ kind: "pong", disk: "low" });
  const conditions = () => {
    clock.advance(1_000);
    return [...master.state().conditions.keys()];
  };
  const recorded = () => {
    agent.send({ kind: "pong", disk: "low" });
    return conditions();
  };
  await expect.poll(recorded, { interval: 5 }).toEqual([`agent/disk-low/${agentId}`]);
  agent.send({ kind: "unregister" });
  await agent.untilClosed();
  clock.advance(CLEAR_MS);
  await expect.poll(conditions).toEqual([]);
});

test("a disk at a threshold does not flap", () => {
  const at = (freeGib: number, previous: DiskPressure) =>
    diskPressureOf({ sizeBytes: 100 * GIB, freeBytes: freeGib * GIB }, previous);
  expect([at(10, "none"), at(9.9, "none"), at(12, "low"), at(12.5, "low")]).toEqual([
    "none",
    "low",
    "low",
    "none",
  ]);
  expect([at(0.13, "low"), at(0.12, "low"), at(0.15, "full"), at(0.16, "full")]).toEqual([
    "low",
    "full",
    "full",
    "low",
  ]);
});

test("/ redirects browsers to the web UI, and stays 404 for other clients", async () => {
  const { port } = await startApi();
  const get = (accept: string) => sendRequest(port, { method: "GET", path: "/", headers: { accept } });
  expect(await get("text/html,*/*")).toMatchObject({ status: 307, headers: { location: "/ui/" } });
  expect(await get("*/*")).toMatchObject({ status: 404 });
});

test("a master whose API port browsers block also serves on a second port", async () => {
  // 5065 counts as blocked too, so that the system picks a free port.
  const [first, uiPort = 0, third] = await findUiPorts(3, 5050, [5060, 5065]);
  expect([first, third]).toEqual([undefined, undefined]);
  const advertised = { id: "m2", host: "127.0.0.1", port: 0, version: "0.1.0", uiPort };
  const { port } = await startApi({}, new ManualClock(), { advertised });
  for (const each of [port, uiPort]) {
    const { body } = await sendRequest(each, { method: "GET", path: "/tepui/v1/status" });
    expect(JSON.parse(String(body))).toMatchObject({ uiPort });
  }
});
