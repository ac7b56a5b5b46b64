// Forks the log of a real, secured cluster (test/forks/record.ts). The tests have neither its keys nor its certificates.
// Guards: nothing.
import { readFileSync, rmSync } from "node:fs";
import { copyFile, mkdtemp, readFile, rm } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { writeBundle } from "../../../src/host/bundle/write-bundle.ts";
import { withLogSource } from "../../../src/host/log-source/open.ts";
import { type Cluster, type SimulationOptions, simulate } from "../../../src/testkit/index.ts";
import { SimNetwork } from "../../../src/testkit/virtual/sim-network.ts";
import { momentsOf, runningIn, SHOP_LOG, whenRunning } from "../../forks/moments.ts";

const directory = await mkdtemp(join(tmpdir(), "tepui-fork-"));
const moments = await momentsOf(SHOP_LOG);
const FORK = {
  from: SHOP_LOG,
  seed: 1,
  masters: 1,
  shrinkFor: 0,
  quiet: true,
  logDir: join(directory, "failure"),
};
const SERVICES = { ingress: 3, "shop/db": 1, "shop/web": 3, "shop/api": 2 };

afterAll(() => rm(directory, { recursive: true }));

const isLasting = (id: string) => !id.includes("report");
const containerIds = (cluster: Cluster) => runningIn(cluster).filter(isLasting).sort();

test("agents, volumes and healthy tasks continue under their ids, and cron runs on the recorded clock", async () => {
  const { wall = 0, running = [] } = moments.at(-1) ?? {};
  const { fork } = await simulate(
    { ...FORK, masters: 3, tasks: () => ({ readyAfter: "1 hour" }) },
    async (cluster) => {
      expect(Date.now() - wall).toSatisfy((ms: number) => ms > 0 && ms < 10_000);
      expect(cluster.agents()).toMatchObject(
        [1, 2, 3].map((n) => ({ name: `host-${n}`, state: "connected", cpus: 4, mem: 4_096 })),
      );
      expect(cluster.volumes({ name: "shop/data" })).toMatchObject([
        { agent: cluster.service("shop/db").agents[0] },
      ]);
      for (const [path, count] of Object.entries(SERVICES))
        cluster.always(() => cluster.service(path).healthy === count);
      const { succeeded } = cluster.job("shop/report");
      await cluster.run("130 seconds");
      expect(cluster.job("shop/report").succeeded).toBeGreaterThanOrEqual(succeeded + 2);
      expect(containerIds(cluster)).toEqual(running.filter(isLasting).sort());
      expect(cluster.frameworks({ name: "docker" })).toMatchObject([{ state: "connected" }]);
    },
  );
  expect(fork).toMatchObject({ knownUntil: new Date(wall).toISOString(), replayed: ["docker"] });
});

test("the application is redeployed with its secret, survives a zone, and dials only simulated machines", async () => {
  const dialed = new Set<string>();
  const { port } = SimNetwork.prototype;
  const connect = vi.spyOn(Socket.prototype, "connect");
  vi.spyOn(SimNetwork.prototype, "port").mockImplementation(function (this: SimNetwork, ...args) {
    const network = port.apply(this, args);
    const dial: typeof network.dial = (address, handler) => {
      dialed.add(address.replace(/\d:\d+(\/http)?$/, ""));
      return network.dial(address, handler);
    };
    return { ...network, dial };
  });
  onTestFinished(() => void vi.restoreAllMocks());
  await simulate({ ...FORK, masters: 3 }, async (cluster) => {
    cluster.always(() => cluster.service("shop/web").healthy >= 2);
    await cluster.apply(join(SHOP_LOG, "../shop.yaml"));
    expect(cluster.service("shop/web").definition).toMatchObject({ env: { DB: "db1" } });
    // The masters' default timeout would not replace the instance in this time, but the recorded one does.
    await cluster.run("70 seconds", { faults: [{ fault: "zone lost", on: "b", at: 0, for: "5 minutes" }] });
    expect(cluster.service("shop/web")).toMatchObject({
      healthy: 3,
      agents: expect.not.arrayContaining(["host-2"]),
    });
  });
  expect([...dialed].sort()).toEqual(["m", "services"]);
  expect(connect).not.toHaveBeenCalled();
});

test("the recorded quota and workload policy apply", async () => {
  await simulate(FORK, async (cluster) => {
    await expect(cluster.apply({ id: "/shop/plain", cmd: "serve" })).rejects.toThrow(/plain/);
    const container = { docker: { image: "nginx" } };
    await cluster.apply({ id: "/shop/large", container, cpus: 2, instances: 3 }, { wait: false });
    await cluster.run("15 seconds");
    expect(cluster.service("shop/large").running).toBe(1);
    expect(cluster.why("shop/large")).toMatch(/quota|limit/);
  });
});

test("a deployment in progress completes", async () => {
  await simulate({ ...FORK, at: whenRunning(moments, "shop_web", 4).index }, async (cluster) => {
    expect(cluster.service("shop/web").deploying).toBe(true);
    cluster.always(() => cluster.service("shop/web").healthy >= 3);
    await cluster.until(() => !cluster.service("shop/web").deploying, { within: "1 minute" });
    expect(cluster.service("shop/web")).toMatchObject({ running: 3, definition: { env: { DB: "db2" } } });
  });
});

test("a support bundle that starts in the middle of an update continues like the log", async () => {
  const [file, at] = [join(directory, "bundle"), whenRunning(moments, "shop_web", 4).index];
  const range = { first: at, last: moments.at(-1)?.index ?? 0 };
  await withLogSource(SHOP_LOG, ({ dataDirectory }) => writeBundle({ dataDirectory, file, ...range }), {
    isCached: false,
  });
  const { fork } = await simulate({ ...FORK, from: file, at }, async (cluster) => {
    for (const [path, count] of Object.entries(SERVICES))
      cluster.always(() => cluster.service(path).healthy >= count);
    await cluster.run("40 seconds");
    expect(containerIds(cluster)).toEqual(moments.at(-1)?.running.filter(isLasting).sort());
    expect(cluster.job("batch/train").succeeded).toBe(1);
  });
  expect(fork?.notes.join()).not.toContain("refuses");
});

test("running job tasks end as recorded, and the gang that has a hold starts when it did", async () => {
  const at = new Date(whenRunning(moments, "encode", 3).wall + 10_000);
  await simulate({ ...FORK, at }, async (cluster) => {
    await cluster.until(() => cluster.queue().some(({ reason }) => reason.includes("held for batch.train")), {
      within: "5 seconds",
    });
    await cluster.until(() => containerIds(cluster).filter((id) => id.includes("train")).length === 3);
    expect(Math.abs(Date.now() - whenRunning(moments, "train", 3).wall)).toBeLessThan(1_000);
    await cluster.until(() => cluster.job("batch/broken").failed === 1, { within: "15 seconds" });
    expect(cluster.why("batch/broken")).toMatch(/(status|code) 7/);
  });
});

test("a launch that was stored, but had not reached the masters, is not lost", async () => {
  const launch = moments.find(({ events }) =>
    events.some((each) => each.kind === "TaskLaunched" && each.taskId.includes("train")),
  );
  const { fork } = await simulate({ ...FORK, at: Number(launch?.index) - 1 }, (cluster) =>
    cluster.until(() => cluster.job("batch/train").succeeded === 1, { within: "10 seconds" }),
  );
  expect(fork?.notes[0]).toContain(`moved to entry ${launch?.index}`);
});

test("the test overrides the recorded end of a job's task", async () => {
  const tasks: SimulationOptions["tasks"] = ({ job }) =>
    job === "/batch/broken" ? { runsFor: "20s" } : undefined;
  await simulate({ ...FORK, at: whenRunning(moments, "broken").index, tasks }, async (cluster) => {
    await cluster.run("25 seconds");
    expect(cluster.job("batch/broken")).toMatchObject({ failed: 0, succeeded: 1 });
  });
});

test("Docker's containers start and end as recorded", async () => {
  const { fork } = await simulate(
    { ...FORK, at: whenRunning(moments, "shop_web", 3).index },
    async (cluster) => {
      const states = () =>
        cluster
          .tasks({ framework: "docker" })
          .map(({ state }) => state)
          .sort();
      await cluster.until(() => states().join() === "TASK_RUNNING,TASK_RUNNING", { within: "1 minute" });
      await cluster.run("25 seconds");
      expect(states()).toEqual(["TASK_FAILED", "TASK_RUNNING"]);
    },
  );
  expect(fork?.notes.join("\n")).not.toContain("did not fit");
});

test("a failure says what was replayed and where the log ends, and its own log can be forked", async () => {
  const failing = simulate({ ...FORK, shrinkFor: "1 minute" }, async (cluster) => {
    cluster.always(() => cluster.service("shop/web").healthy >= 3);
    await cluster.run("5 seconds", { faults: [{ fault: "agent lost", on: "host-3" }] });
  });
  await expect(failing).rejects.toThrow(
    /forked from .*shop.tepui at entry .*known until .*docker start and end as recorded/s,
  );
  await expect(failing).rejects.not.toThrow("different run");
  await simulate({ ...FORK, from: FORK.logDir }, (cluster) => expect(cluster.agents()).toHaveLength(3));
});

test("a machine that is down returns when it did, and an unhealthy task stays unhealthy", async () => {
  const logDir = join(directory, "outage");
  let [at, isHung] = [new Date(), false];
  const tasks: SimulationOptions["tasks"] = ({ service, agent }) => ({
    healthy: () => !(isHung && service === "/shop/web" && agent === "host-1"),
  });
  const outage = simulate({ ...FORK, logDir, tasks }, async (cluster) => {
    const faults = [{ fault: "agent lost", on: "host-2", at: 0, for: "80s" }] as const;
    await cluster.run("60s", { faults });
    isHung = true;
    await cluster.run("4s");
    at = new Date();
    await cluster.run("25s");
    throw new Error("write the log");
  });
  await expect(outage).rejects.toThrow("write the log");
  const { fork } = await simulate({ ...FORK, from: logDir, at }, async (cluster) => {
    const webOnHost1 = () =>
      cluster.containers({ agent: "host-1" }).filter(({ task }) => task.includes("web"));
    const [hung] = webOnHost1();
    await cluster.run("12s");
    expect(cluster.tasks({ id: hung?.task ?? "" })).toMatchObject([{ state: "TASK_KILLED" }]);
    expect(cluster.agents({ name: "host-2" })).toMatchObject([{ state: "unreachable" }]);
    expect(cluster.containers({ agent: "host-2" })).toEqual([]);
    await cluster.run("6s");
    expect(cluster.agents({ name: "host-2" })).toMatchObject([{ state: "connected" }]);
  });
  expect(fork?.notes.at(-1)).toMatch(/were down.*host-2/);
});

test("the source is read once for all seeds, and is not changed", async () => {
  const from = join(directory, "copy.tepui");
  await copyFile(SHOP_LOG, from);
  const original = await readFile(from);
  await simulate({ from, masters: 1, seeds: 2 }, ({ seed }) => {
    if (seed !== "1") return;
    expect(readFileSync(from).equals(original)).toBe(true);
    rmSync(from);
  });
});

test.each<[SimulationOptions, RegExp]>([
  [{ ...FORK, at: "2020-01-01T03:12Z" }, /outside the log.*can be forked from entry \d+, .* to entry \d+, /s],
  [{ ...FORK, at: "2090-01-01T03:12Z" }, /outside the log.*can be forked from entry \d+, .* to entry \d+, /s],
  [{ ...FORK, at: 1_000_000 }, /outside the log/],
  [{ ...FORK, at: 0 }, /does not exist yet/],
  [{ ...FORK, agents: 5 }, /cannot be combined/],
  [{ from: join(directory, "missing") }, /missing/],
  [{ from: "" }, /must be a path/],
  [{ at: "03:12" }, /requires "from"/],
])("refuses invalid options: %#", async (options, message) => {
  await expect(simulate(options, () => undefined)).rejects.toThrow(message);
});
