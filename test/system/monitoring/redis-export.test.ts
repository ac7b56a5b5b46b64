// Tests `--export-redis` with a real Redis. Every event must reach the stream once and in order, even if the leader or
// Redis is killed.
// Guards: nothing.

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Framework, runTasks, type TaskRequest } from "../../../src/frameworks/sdk/index.ts";
import { startRedisExport } from "../../../src/host/daemons/redis-export.ts";
import { asId } from "../../../src/kernel/ids.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import type { Master } from "../../../src/master/types.ts";
import {
  eventually,
  freePorts,
  startTestCluster,
  statusOf,
  type TestCluster,
  waitUntilCaughtUp,
} from "../../support/cluster.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { commonIndex, decodeEntries, readMember } from "../../support/rebuild.ts";

const STREAM = "tepui:tepui:events";
let dir: string;
let redisPort: number;
let server: ChildProcess;
let cluster: TestCluster;

beforeAll(async () => {
  await ensurePrograms(["redis-server"]);
  dir = await mkdtemp(join(tmpdir(), "tepui-redis-"));
  redisPort = (await freePorts()) + 99;
  server = startRedis();
  const masterFlags = ["--export-redis", `redis://127.0.0.1:${redisPort}`];
  cluster = await startTestCluster({ masters: 3, agents: 1, masterFlags });
  await cluster.ready();
});

afterAll(async () => {
  await cluster.destroy();
  server.kill("SIGKILL");
  await rm(dir, { recursive: true, force: true });
});

test("exports every event once and in order across a leader failover and a Redis restart", async () => {
  const framework = new Framework({ masters: cluster.apis, name: "exported", failoverTimeoutSeconds: 60 });
  await framework.start();
  await runTasks(framework, batch("first"));
  await exportedUpTo("TaskLaunched first-4");

  await Promise.all([runTasks(framework, batch("second")), killLeader()]);
  await exportedUpTo("TaskLaunched second-4");

  await redis((client) => client.save());
  server.kill("SIGKILL");
  await runTasks(framework, batch("third"));
  server = startRedis();
  await exportedUpTo("TaskLaunched third-4");
  await framework.stop({ teardown: true });
  await exportedUpTo("FrameworkRemoved");

  await waitUntilCaughtUp(cluster);
  await cluster.stop({ keepTasks: false });
  const expected = await idsOfLog();
  const stream = await readStream();
  expect(stream.length).toBeGreaterThan(100);
  // Events committed during shutdown may not have been exported.
  expect(stream.map(({ id, fields }) => `${id} ${fields.get("kind")}`)).toEqual(
    expected.slice(0, stream.length),
  );
  expect(expected.length - stream.length).toBeLessThan(10);
  for (const { fields } of stream) {
    const event = JSON.parse(fields.get("event") ?? "") as { kind: string };
    expect(event.kind).toBe(fields.get("kind"));
    expect(fields.get("text")?.startsWith(event.kind)).toBe(true);
  }
});

test("continues after a restore, although the stream has later log indexes", async () => {
  const key = "tepui:restored:events";
  await redis((client) => client.xadd(key, "900-1", "index", 900));
  const events = [{ kind: "RestoreCompleted" }];
  const entries = [7, 8, 9].map((index) => ({ index, term: 1, time: 0, wall: 0, events }));
  const master = {
    status: () => ({ ready: true }),
    state: () => ({ restore: { index: 8, revision: 5_000 } }),
    history: async (from: number) => entries.filter(({ index }) => index >= from),
  } as unknown as Master;
  const url = `redis://127.0.0.1:${redisPort}`;
  const running = startRedisExport({
    url,
    clusterName: "restored",
    self: asId("m1"),
    master,
    logger: silentLogger,
  });
  const ids = async () => (await redis((client) => client.xrange(key, "-", "+"))).map(([id]) => id);
  await expect.poll(ids, { timeout: 10_000 }).toEqual(["900-1", "5008-1", "5009-1"]).finally(running.close);
});

/** Returns `<index>-<position> <kind>` for every event in the stopped masters' logs. */
async function idsOfLog(): Promise<string[]> {
  const names = ["m1", "m2", "m3"];
  const logs = await Promise.all(names.map((name) => readMember(cluster.dataDirectory, name)));
  const index = commonIndex(logs);
  const entries = (logs[0]?.entries ?? []).filter((entry) => entry.index <= index);
  return entries.flatMap((entry) =>
    [...decodeEntries([entry])].flatMap(({ events }) =>
      events.map(({ kind }, n) => `${entry.index}-${n + 1} ${kind}`),
    ),
  );
}

interface Exported {
  readonly id: string;
  readonly fields: ReadonlyMap<string, string>;
}

/** Persists only on SAVE. */
function startRedis(port = redisPort): ChildProcess {
  const flags = ["--port", String(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"];
  const files = ["--dir", dir, "--dbfilename", `${port}.rdb`];
  return spawn("redis-server", [...flags, ...files], { stdio: "ignore" });
}

async function redis<Value>(work: (client: Redis) => Promise<Value>, port = redisPort): Promise<Value> {
  const client = new Redis(port, "127.0.0.1", { lazyConnect: true, maxRetriesPerRequest: 1 });
  client.on("error", () => undefined);
  try {
    return await work(client);
  } finally {
    client.disconnect();
  }
}

async function readStream(port = redisPort): Promise<Exported[]> {
  const rows = await redis((client) => client.xrange(STREAM, "-", "+"), port);
  return rows.map(([id, pairs]) => {
    const fields = new Map<string, string>();
    for (let i = 0; i + 1 < pairs.length; i += 2) fields.set(pairs[i] ?? "", pairs[i + 1] ?? "");
    return { id, fields };
  });
}

async function exportedUpTo(text: string, port = redisPort): Promise<void> {
  await eventually(`"${text}" in the stream`, async () =>
    (await readStream(port)).some(({ fields }) => fields.get("text")?.startsWith(text) === true),
  );
}

function batch(name: string): TaskRequest[] {
  return [0, 1, 2, 3, 4].map((i) => ({ id: `${name}-${i}`, cpus: 0.5, mem: 32, command: "sleep 0.2" }));
}

test("reports a gap and continues if the log was compacted while Redis was down", async () => {
  const options = { masters: 1, agents: 1 } as const;
  // The next higher port belongs to another test file's range.
  const port = redisPort - 1;
  let own = startRedis(port);
  // Compaction retains half a snapshot interval. That is more than a batch writes, so no entry is lost between two
  // polls of the exporter.
  const masterFlags = ["--export-redis", `redis://127.0.0.1:${port}`, "--snapshot-interval", "120"];
  const small = await startTestCluster({ ...options, masterFlags });
  try {
    const leader = await small.ready();
    const framework = new Framework({ masters: small.apis, name: "gap", failoverTimeoutSeconds: 60 });
    await framework.start();
    await runTasks(framework, batch("before"));
    await exportedUpTo("TaskLaunched before-4", port);
    await redis((client) => client.save(), port);
    own.kill("SIGKILL");
    const away = (await statusOf(leader)).commitIndex;
    for (let n = 0; (await statusOf(leader)).commitIndex < 260; n++)
      await runTasks(framework, batch(`away${n}`));
    own = startRedis(port);
    await eventually("the gap in the leader's log", async () => {
      const log = await readFile(join(small.dataDirectory, "logs", "m1.log"), "utf8");
      const line = log.split("\n").find((text) => text.includes("redis export has a gap"));
      if (line === undefined) return false;
      const { from, to } = JSON.parse(line) as { from: number; to: number };
      expect(to).toBeGreaterThanOrEqual(from);
      expect(to).toBeGreaterThan(away);
      return true;
    });
    await runTasks(framework, batch("after"));
    await exportedUpTo("TaskLaunched after-4", port);
    await framework.stop({ teardown: true });
  } finally {
    await small.destroy();
    own.kill("SIGKILL");
  }
});

async function killLeader(): Promise<void> {
  const leader = await cluster.leader();
  await leader.stop("SIGKILL");
  await cluster.leader();
  leader.start();
}
