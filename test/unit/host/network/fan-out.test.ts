// In a large cluster, a change goes at once only to the agents that need it, and no agent uses a backend that has stopped.
import { expect, onTestFinished, test, vi } from "vitest";
import {
  BACKEND_REMOVAL_MS,
  WATCH_CONFIRMATION_MS_MAX,
  WATCH_UNUSED_MS_MAX,
} from "../../../../src/agents/cluster-network/limits.ts";
import { UNWATCHED_DELAY_MS } from "../../../../src/contract/network-table/limits.ts";
import { STABLE_BACKENDS_MS } from "../../../../src/host/network/limits.ts";
import { below, seededRandom } from "../../../../src/kernel/random.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import type { NetworkRequest } from "../../../../src/state/network/commands.ts";
import { Cluster, scalars, taskSpec } from "../../state/support/cluster.ts";
import { joinNetwork, networkReport, networkRequest, vip } from "../../state/support/network.ts";
import { linkOf, settle, TableAgent } from "./agent.ts";
import { startLeader } from "./leader.ts";

const SIZES = [400, 2_000];
const TICK_MS = 250;
const CONFIG = { range: "10.240.0.0/12", virtualRange: "198.18.0.0/15", subnet: null, domain: "mesos" };
const WEB = networkRequest("cluster", ["web.svc"]);
const BATCH = networkRequest("cluster");

/** One agent runs all tasks. Three agents have a table, and the others only count what they are sent. */
async function setUp(agents: number) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 10_000, mem: 1_000_000 }));
  joinNetwork(cluster, agentId, networkReport("10.0.0.1"));
  cluster.do({ kind: "create-network", name: "back", owner: "" });
  const frameworkId = cluster.subscribe();
  const { links } = startLeader(cluster);
  const user = new TableAgent().connect(links).watch();
  const bystander = new TableAgent().connect(links).watch();
  const ofRelease16 = new TableAgent().connect(links);
  ofRelease16.table.watch(null);
  const tables = [user, bystander, ofRelease16];
  for (const { table } of tables) table.config = CONFIG;
  await links.whenPublished();
  await settle(tables);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  // The feed's last pause ended at a real time.
  vi.advanceTimersByTime(1e9);
  const sent = { frames: 0 };
  const others = Array.from({ length: agents }, () => {
    const link = linkOf(user.receiver.digest(), () => void sent.frames++);
    links.setSubscribed(Object.assign(link, { topics: new Set(["198.18.200.1"]) }), true);
    return link;
  });
  const owner = others[0] ?? expect.unreachable();
  links.all.set(agentId, owner);

  const addressOf = (host: number) => `10.240.0.${host}`;
  const start = (host: number, network: NetworkRequest) => {
    cluster.accept([cluster.offer()], [taskSpec(`t${host}`, agentId, { network })]);
    const wire = {
      container_status: { network_infos: [{ ip_addresses: [{ ip_address: addressOf(host) }] }] },
    };
    const { uuid } = cluster.status(frameworkId, `t${host}`, "TASK_RUNNING", "TASK_RUNNING", agentId, wire);
    cluster.acknowledge(frameworkId, `t${host}`, uuid);
  };
  const end = (host: number) => cluster.status(frameworkId, `t${host}`, "TASK_FINISHED");
  const stopsAt = new Map<string, number>();
  const kill = (host: number) => {
    cluster.kill(frameworkId, `t${host}`);
    stopsAt.set(addressOf(host), performance.now() + BACKEND_REMOVAL_MS);
    setTimeout(() => end(host), BACKEND_REMOVAL_MS);
  };
  const hasStopped = (address: string) => (stopsAt.get(address) ?? Infinity) <= performance.now() + TICK_MS;

  const wait = async (ms: number) => {
    for (let waited = 0; waited < ms; waited += TICK_MS) {
      await vi.advanceTimersByTimeAsync(TICK_MS);

      for (const agent of tables) agent.read();
      expect(tables.flatMap(usable).filter(hasStopped)).toEqual([]);
    }
  };
  const connectTo = (agent: TableAgent) => {
    for (const { address } of agent.table.virtualAddresses.values())
      agent.watches.report("10.240.9.2", address);
  };
  const deploy = async (count: number, network = WEB) => {
    for (const host of range(2, count)) start(host, network);
    await wait(UNWATCHED_DELAY_MS + 2_000);
    connectTo(user);
    await wait(TICK_MS);
    sent.frames = 0;
  };
  return { links, owner, user, bystander, ofRelease16, sent, start, end, kill, wait, connectTo, deploy };
}

function range(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

function usable({ table }: TableAgent): readonly string[] {
  return [...table.virtualAddresses.values()].flatMap(({ address }) => {
    const { backends = [], ports = [] } = table.usableAt(address) ?? {};
    return [...backends, ...ports.flatMap((port) => port.backends.map((each) => each.address))];
  });
}

test.each(SIZES)("batch tasks cost each of %i agents at most 6 frames a minute", async (agents) => {
  const { sent, start, end, wait, bystander, ofRelease16 } = await setUp(agents);
  for (const host of range(2, 60)) {
    start(host, BATCH);
    await wait(500);
    if (host > 11) end(host - 10);
    await wait(500);
  }
  expect(sent.frames / agents).toBeLessThanOrEqual(6);
  expect(ofRelease16.table.members.size).toBe(10);
  await wait(UNWATCHED_DELAY_MS);
  expect(bystander.rows()).toEqual(ofRelease16.rows());
});

test.each(SIZES)(
  "an update costs each of %i agents that do not use the service at most 6 frames",
  async (agents) => {
    const { sent, start, kill, wait, deploy, user, bystander, ofRelease16 } = await setUp(agents);
    await deploy(60);
    // The youngest instances go first, which is the worst order.
    for (const step of range(0, 30)) {
      for (const at of range(2 * step, 2)) kill(61 - at);
      await wait(500);
      for (const at of range(2 * step, 2)) start(100 + at, WEB);
      await wait(500);
      expect(usable(user)).toEqual(usable(ofRelease16));
      expect(usable(bystander)).not.toEqual([]);
    }
    await wait(STABLE_BACKENDS_MS + 2 * UNWATCHED_DELAY_MS);
    expect(sent.frames / agents).toBeLessThanOrEqual(6);
    expect(usable(bystander)).toHaveLength(60);
    expect(bystander.rows()).toEqual(ofRelease16.rows());
  },
);

test.each([1, 2, 3])("no port uses a stopped backend or lacks a running one, seed %i", async (seed) => {
  const random = seededRandom(seed);
  const { start, kill, wait, deploy, connectTo, user, bystander, ofRelease16 } = await setUp(400);
  const network = { ...WEB, vips: [vip("web")] };
  await deploy(12, network);
  const running = range(2, 12);
  for (const host of range(100, 40)) {
    for (const victim of running.splice(below(random, running.length), below(random, 3))) kill(victim);
    start(host, network);
    running.push(host);
    if (host === 130) connectTo(bystander);
    await wait(1_500);
    expect(usable(user)).toEqual(usable(ofRelease16));
    for (const { address } of bystander.table.virtualAddresses.values()) {
      const { backends = [], ports = [] } = bystander.table.usableAt(address) ?? {};
      expect(ports[0]?.backends ?? backends).not.toEqual([]);
    }
  }
  expect(usable(bystander)).toEqual(usable(ofRelease16));
});

test("without a leader, a service's new client uses all known backends, until it has been idle", async () => {
  const { kill, wait, deploy, connectTo, bystander } = await setUp(400);
  await deploy(10);
  kill(2);
  await wait(1_000);
  bystander.disconnect();
  bystander.watches.reset();
  connectTo(bystander);
  expect(usable(bystander)).toEqual(["10.240.0.10", "10.240.0.11"]);
  await wait(WATCH_CONFIRMATION_MS_MAX);
  expect(usable(bystander)).toHaveLength(9);
  await vi.advanceTimersByTimeAsync(WATCH_UNUSED_MS_MAX);
  bystander.watches.update();
  expect(usable(bystander)).toHaveLength(2);
});

test("a new member reaches the agents with a container on its named network, or with direct connections", async () => {
  const { start, wait, user, bystander } = await setUp(400);
  user.table.setLocal("10.240.9.2", [{ name: "back" }]);
  bystander.table.setLocal("10.240.8.2", [{ name: "cluster" }]);
  for (const { watches } of [user, bystander]) watches.update();
  start(2, networkRequest("back"));
  await wait(1_500);
  const sizes = () => [user, bystander].map(({ table }) => table.members.size);
  expect(sizes()).toEqual([1, 0]);
  start(3, BATCH);
  await wait(1_500);
  expect(sizes()).toEqual([1, 0]);
  bystander.watches.report("10.240.8.2", "10.240.0.3");
  bystander.read();
  expect(sizes()).toEqual([1, 2]);
});

type World = Awaited<ReturnType<typeof setUp>>;

const WITH_ALIAS = {
  ...BATCH,
  networks: [{ name: "cluster", aliases: ["rank-0"], services: [], invalid: null }],
};

test.each<[string, (world: World) => unknown]>([
  ["a service's first backend", ({ start }) => start(3, WEB)],
  ["an alias on a default network", ({ start }) => start(3, WITH_ALIAS)],
  [
    "the end of a task on an agent without a quarantine",
    ({ owner, end }) => {
      owner.topics = undefined;
      end(2);
    },
  ],
  [
    "whatever precedes a request that waits for the agents",
    async ({ links, start, wait }) => {
      start(3, BATCH);
      await wait(1_500);
      void links.whenPublished();
    },
  ],
])("%s reaches all agents at once", async (_, change) => {
  const world = await setUp(400);
  await world.deploy(1, BATCH);
  const before = world.bystander.rows();
  await change(world);
  await world.wait(1_500);
  expect(world.bystander.rows()).not.toEqual(before);
  expect(world.bystander.rows()).toEqual(world.ofRelease16.rows());
});
