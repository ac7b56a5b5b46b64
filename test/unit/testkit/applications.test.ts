// `simulate()` with the real services and jobs: files, checks, faults and views.
// Guards: nothing.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import {
  type Cluster,
  type SimulationOptions,
  type StartingTask,
  simulate,
} from "../../../src/testkit/index.ts";

const dir = await mkdtemp(join(tmpdir(), "tepui-applications-"));
afterAll(() => rm(dir, { recursive: true, force: true }));

const WEB = { id: "/web", cmd: "serve", cpus: 0.1, portDefinitions: [{ port: 0, name: "http" }] };
const CHECK = { intervalSeconds: 2, timeoutSeconds: 1, gracePeriodSeconds: 20, maxConsecutiveFailures: 2 };
const ZONES = [
  { zone: "a", count: 2 },
  { zone: "b", count: 2 },
];
const RUN = { cpus: 1, mem: 32, disk: 0 };

function run(options: SimulationOptions, body: (cluster: Cluster) => unknown) {
  return simulate({ seed: 1, masters: 1, shrinkFor: 0, quiet: true, logDir: dir, ...options }, body);
}

async function saveBlock(guide: string, language: string, name: string): Promise<string> {
  const page = await readFile(new URL(`../../../docs/guides/${guide}.md`, import.meta.url), "utf8");
  await writeFile(join(dir, name), page.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "");
  return join(dir, name);
}

test("the deployment guide's file is released, copied and rolled back, and a drain moves its volume", async () => {
  const file = await saveBlock("deploying-an-application", "yaml", "shop.yaml");
  const started: StartingTask[] = [];
  const secrets = { "shop/db-password": "sesame", "shop/secret-key": "key" };
  const tasks = (task: StartingTask) => {
    started.push(task);
    const step = { runsFor: "1s", exitCode: task.image?.includes(":bad") ? 1 : 0 };
    return task.service?.endsWith("/RELEASE") ? step : undefined;
  };
  await run({ namespaces: { shop: {} }, secrets, tasks }, async (cluster) => {
    const apply = (tag: string) => cluster.apply(file, { namespace: "shop", set: { tag } });
    const definitionOf = (path: string) => JSON.stringify(cluster.service(path).definition);
    expect((await apply("1.7")).changed).toEqual(["/shop/db", "/shop/web", "/shop/cleanup"]);
    expect(await apply("1.7")).toEqual({ changed: [], warnings: [] });
    cluster.always(() => cluster.service("shop/web").healthy >= 2);
    await apply("1.8");
    await expect(apply("bad")).rejects.toThrow("the release step failed");
    await cluster.rollbackApplication("shop");
    expect(definitionOf("shop/web")).toContain("web:1.7");
    expect(await cluster.releases("shop")).toMatchObject([
      { number: 4, status: "finished", restores: 1, jobs: ["/shop/cleanup"] },
      { number: 3, status: "failed" },
      { number: 2 },
      { number: 1 },
    ]);

    const preview = (name: string) =>
      cluster.apply(file, {
        namespace: "shop",
        name,
        set: { tag: "1.8", host: `${name}.test` },
        expireAfter: "30s",
      });
    await preview("pr-7");
    expect(cluster.volumes().map(({ name }) => name)).toEqual(["shop/pgdata", "shop/pr-7_pgdata"]);
    await cluster.removeApplication("shop/pr-7", { volumes: true });
    expect(await cluster.releases("shop/pr-7")).toEqual([]);
    await preview("pr-8");
    await cluster.until(() => cluster.volumes().length === 1, { within: "1m" });

    const [home = ""] = cluster.service("shop/db").agents;
    expect(cluster.volumes()).toEqual([{ name: "shop/pgdata", agent: home }]);
    await cluster.run("50s", { faults: [{ fault: "agent drained", on: home, at: 0, for: "55s" }] });
    expect(cluster.containers({ agent: home })).toEqual([]);
    expect(cluster.service("shop/db")).toMatchObject({ healthy: 1, agents: [cluster.volumes()[0]?.agent] });
  });
  expect(started.find(({ service }) => service === "/shop/db")).toMatchObject({
    image: "postgres:19",
    environment: { POSTGRES_PASSWORD: "sesame" },
  });
});

test("a failure among many seeds names its seed and shrinks to the lost zone; the fixed definition passes", async () => {
  const file = await saveBlock("testing-an-application", "yaml", "web.yaml");
  const seeds = new Set<string>();
  const loseZone = (count: number) =>
    simulate({ agents: ZONES, seeds: count, logDir: dir, shrinkFor: "5m" }, async (cluster) => {
      seeds.add(cluster.seed);
      await cluster.apply(file);
      cluster.always(() => cluster.service("shop/web").healthy >= 2);
      await cluster.run("5s", { faults: ["zone lost", { fault: "leader dies", at: 0 }] });
    });
  const message = await loseZone(20).then(String, String);
  expect(message).toContain("/shop/web has 1 healthy and 1 running of 3 instances");
  expect(message).toContain(`seed "${seeds.size}", 1 fault (shrunk from 2)\n  { fault: "zone lost"`);
  await writeFile(file, (await readFile(file, "utf8")).replace("instances: 3", "instances: 4"));
  const count = seeds.size + 1;
  await loseZone(count);
  expect(seeds.size).toBe(count);
});

test("the standby replaces the instances of a lost zone, in the same way for the same seed", async () => {
  const once = () =>
    run({ agents: ZONES }, async (cluster) => {
      expect(cluster.frameworks()).toEqual([]);
      await cluster.apply({ ...WEB, instances: 4, healthChecks: [{ ...CHECK, protocol: "HTTP" }] });
      const subscriptions = async () =>
        (await cluster.events()).filter((each) => /subscribed/i.test(each)).length;
      const before = await subscriptions();
      const lasting = { at: 0, for: "1h" };
      await cluster.run("1s", {
        faults: [
          { fault: "zone lost", on: "b", ...lasting },
          { fault: "services process dies", ...lasting },
          { fault: "agent restarts", on: "a3", at: 1, for: 1 },
        ],
      });
      expect(cluster.service("web").healthy).toBe(2);
      await cluster.until(() => cluster.service("web").healthy === 4);
      expect(new Set(cluster.service("web").agents)).toEqual(new Set(["a1", "a2"]));
      expect(await subscriptions()).toBeGreaterThan(before);
    });
  expect(await once()).toEqual(await once());
});

test("every kind of check waits until a task is ready, and health checks replace a task that hangs", async () => {
  const protocols = ["COMMAND", "HTTP", "TCP", "MESOS_HTTP", "MESOS_TCP"];
  const apps = protocols.map((protocol, i) => ({
    ...WEB,
    id: `/app${i}`,
    healthChecks: [
      { ...CHECK, protocol, delaySeconds: 0, ...(protocol === "COMMAND" && { command: { value: "check" } }) },
    ],
  }));
  const container = { name: "c", resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: "serve" } } };
  const healthCheck = { ...CHECK, delaySeconds: 0, exec: { command: { shell: "check" } } };
  const checked = [...apps, { id: "/pod", containers: [{ ...container, healthCheck }] }];
  const all = [
    ...checked,
    { ...WEB, readinessChecks: [{ portName: "http", intervalSeconds: 2, timeoutSeconds: 1 }] },
  ];
  const started: unknown[] = [];
  const tasks = ({ service }: StartingTask) => {
    started.push(service);
    return { readyAfter: "10s", unhealthyAfter: "25s" };
  };
  await run({ tasks }, async (cluster) => {
    for (const each of all) await cluster.apply(each, { wait: false });
    await cluster.run("8s");
    for (const { id } of all)
      expect(cluster.service(id), id).toMatchObject({ running: 1, healthy: 0, deploying: true });
    await cluster.run("12s");
    for (const { id } of all) expect(cluster.service(id), id).toMatchObject({ healthy: 1, deploying: false });
    await cluster.run("25s");
  });
  expect(started.slice(all.length).sort()).toEqual(checked.map(({ id }) => id));
});

test("the health check `exit 1` fails, and a crashing version leaves the old one running", async () => {
  const tasks = ({ environment }: StartingTask) =>
    environment.DB === "db2" ? { readyAfter: "5s", runsFor: "1s", exitCode: 3 } : undefined;
  await run({ tasks }, async (cluster) => {
    const withCheck = (id: string, value: string) => ({
      ...WEB,
      id,
      healthChecks: [{ ...CHECK, protocol: "COMMAND", command: { value } }],
    });
    await expect(cluster.apply(withCheck("/bad", "exit 1"), { within: "40s" })).rejects.toThrow(
      /within 40s\n.*COMMAND exit 1 fails/s,
    );
    await cluster.apply(withCheck("/web", "curl localhost || exit 1"));
    cluster.always(() => expect(cluster.service("web").healthy).toBe(1));
    await cluster.apply({ ...cluster.service("web").definition, env: { DB: "db2" } }, { wait: false });
    await cluster.run("15s");
    expect(cluster.why("web")).toMatch(/(code|status) 3/);
  });
});

test("a failed condition counts the instances once", async () => {
  const message = await run({}, async (cluster) => {
    await cluster.apply({ ...WEB, cpus: 1_000 }, { wait: false });
    await cluster.run("3s");
    cluster.always(() => cluster.service("web").running > 0);
  }).then(String, String);
  expect(message).toMatch(/0 running of 1 instances\n +insufficient resources/);
});

test("jobs run on their schedule, and wait in the queue at their namespace's limit", async () => {
  const namespaces = { shop: { limits: { cpus: 1 } } };
  await run(
    { namespaces, tasks: ({ environment }) => (environment.BAD ? { runsFor: 1, exitCode: 1 } : {}) },
    async (cluster) => {
      const work = { ...RUN, docker: { image: "report" } };
      const jobs = [
        { id: "nightly", run: work, schedules: [{ id: "s", cron: "1 0 * * *" }] },
        { id: "manual", run: work },
      ];
      await cluster.apply(jobs, { namespace: "shop" });
      await expect(cluster.apply({ ...WEB, id: "web" }, { namespace: "shop" })).rejects.toThrow(/plain/i);
      await cluster.until(() => cluster.job("shop/nightly").state === "running");
      expect(new Date().toISOString()).toContain("T00:01:0");
      await cluster.startJob("shop/manual", { env: { BAD: "1" } });
      await cluster.run("10s");
      expect(cluster.queue()).toMatchObject([
        { name: "/shop/manual", reason: expect.stringContaining("limit") },
      ]);
      expect(cluster.why("shop/manual")).toContain("limit");
      await cluster.until(() => cluster.job("shop.manual").failed === 1, { within: "70s" });
      expect(cluster.job("shop/nightly")).toMatchObject({ succeeded: 1, active: 0 });
    },
  );
});

test("a service scales with the usage of its tasks", async () => {
  await run({ tasks: () => ({ usage: { cpus: 0.1 } }) }, async (cluster) => {
    await cluster.apply({ ...WEB, autoscaling: { maxInstances: 2, targetCpuPercent: 50 } });
    await cluster.until(() => cluster.service("web").healthy === 2, { within: "5m" });
  });
});

test("a file is applied although the services process dies meanwhile, and views work without a master", async () => {
  await run({ secrets: {} }, async (cluster) => {
    await cluster.run(0, { faults: [{ fault: "services process dies", at: 1, for: "1h" }] });
    await cluster.apply(WEB);
    cluster.always(() => cluster.service("web").healthy === 1);
    await cluster.run("10s", { faults: [{ fault: "leader dies", at: 0, for: "2s" }] });
  });
});

test("a file with a named network is applied while the former active process is paused", async () => {
  await run({ networks: ["backend"] }, async (cluster) => {
    await cluster.run("10s", {
      faults: [{ fault: "services process dies", on: "services2", at: 0, for: "5s" }],
    });
    await cluster.run(1, { faults: [{ fault: "process pause", on: "services1", at: 0, for: "10m" }] });
    await cluster.apply({
      id: "/db",
      container: { docker: { image: "db" } },
      networks: [{ name: "backend" }],
    });
    expect(cluster.now()).toBeLessThan(60_000);
  });
});

test("a group deletes an omitted service, and a service loses a volume, only on request", async () => {
  await run({}, async (cluster) => {
    const volumes = [{ name: "data", containerPath: "data" }];
    const db = { id: "/shop/db", cmd: "sleep 900", instances: 0 };
    await cluster.apply({ ...db, container: { type: "MESOS", volumes } });
    await expect(cluster.apply(db)).rejects.toThrow("mounts shop/data");
    expect((await cluster.apply(db, { dropVolumes: true })).changed).toEqual(["/shop/db"]);
    const group = { id: "/shop", apps: [] };
    expect((await cluster.apply(group)).changed).toEqual([]);
    expect((await cluster.apply(group, { prune: true })).changed).toEqual(["/shop/db"]);
  });
});

test("refuses what a real cluster refuses, and what cannot be simulated", async () => {
  await run({}, async (cluster) => {
    await expect(cluster.apply({ ...WEB, instanses: 2 })).rejects.toThrow("did you mean instances?");
    await cluster.apply(WEB);
    await expect(cluster.apply({ ...WEB, cpus: 64 }, { within: "5s" })).rejects.toThrow(
      "no agent has 64 CPUs",
    );
    await expect(cluster.apply({ ...WEB, executor: "/bin/mine" })).rejects.toThrow(
      '/web has a custom "executor"',
    );
    vi.stubEnv("PATH", dir);
    await expect(cluster.apply({ services: { web: {} } }, { stack: "shop" })).rejects.toThrow(
      "a Compose file needs the docker CLI",
    );
    vi.unstubAllEnvs();
    await expect(cluster.apply(join(dir, "missing.yaml"))).rejects.toThrow("missing.yaml");
    await expect(cluster.apply(WEB, { namespace: "shop" })).rejects.toThrow(
      'namespace "shop" does not exist',
    );
    await expect(cluster.run(1, { fault: [] } as object)).rejects.toThrow('did you mean "faults"?');
    expect(() => cluster.service("webb")).toThrow('did you mean "/web"?');
    expect(() => cluster.tasks({ stat: "" } as object)).toThrow('did you mean "state"?');
    expect(() => cluster.always(async () => false)).toThrow("must not be async");
  });
});

test.each([
  [{ agent: 3 }, 'simulate() has no option "agent"; did you mean "agents"?'],
  [{ agents: [{ zones: "a" }] }, 'an agent has no option "zones"; did you mean "zone"?'],
  [{ tasks: () => ({ redyAfter: 1 }) }, 'did you mean "readyAfter"?'],
  [{ seeds: 2 }, '"seed" and "seeds" cannot be combined'],
  [{ seeds: 0 }, '"seeds" must be a positive integer'],
  [{ namespaces: { "a b": {} } }, 'namespace "a b" was rejected'],
  [{ agents: ZONES }, 'there is no zone "c"; expected one of: a, b'],
])("refuses the options %j", async (options, message) => {
  const running = run(options as SimulationOptions, async (cluster) => {
    await cluster.apply(WEB);
    await cluster.run(10, { faults: [{ fault: "zone lost", on: "c" }] });
  });
  await expect(running).rejects.toThrow(message);
});

test("a service that stops before its replacement starts accepts a new config file, in a repeatable run", async () => {
  const withConfig = (content: string) => ({
    id: "/web",
    networks: [{ name: "cluster" }],
    container: { docker: { image: "db" }, volumes: [{ name: "data", containerPath: "/data" }] },
    configs: [{ containerPath: "/etc/db.conf", content }],
  });
  const update = () =>
    run({}, async (cluster) => {
      await cluster.apply(withConfig("old"));
      await cluster.apply(withConfig("new"));
      expect(cluster.service("web")).toMatchObject({
        healthy: 1,
        definition: { configs: [{ content: "new" }] },
      });
      expect((await cluster.apply(cluster.service("web").definition)).changed).toEqual([]);
    });
  expect((await update()).hash).toBe((await update()).hash);
});

test("why names the instances that an update waits for", async () => {
  const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
  const app = { id: "/db", cmd: "serve", instances: 2, upgradeStrategy, taskKillGracePeriodSeconds: 60 };
  await simulate({ seed: 1, tasks: () => ({ stopsAfter: "30 s" }) }, async (cluster) => {
    await cluster.apply(app);
    await cluster.apply({ ...app, cmd: "serve again" }, { wait: false });
    await cluster.run("10 s");
    expect(cluster.why("db")).toContain("2 must stop before the replacements start");
  });
});

test.each([
  [
    "a gang with a named volume",
    { gang: true, volumes: [{ name: "data", containerPath: "/data" }] },
    "its data is on",
  ],
  ["a job that waits for its agent", { unreachableStrategy: "disabled" }, "unreachableStrategy"],
])("%s has no second attempt during or after a long partition", async (_, fields, reason) => {
  await run({ agents: 2 }, async (cluster) => {
    const spec = { ...RUN, cmd: "sleep 9999", docker: { image: "app" }, restart: { policy: "ON_FAILURE" } };
    await cluster.apply({ id: "train", run: { ...spec, instances: 2, ...fields } });
    await cluster.startJob("train");
    await cluster.until(() => cluster.tasks({ state: "TASK_RUNNING" }).length === 2);
    const on = cluster.containers()[0]?.agent ?? "";
    await cluster.run("7m", { faults: [{ fault: "partition", on, at: 0, for: "7m" }] });
    const why = cluster.why("train");
    await cluster.run("1m");
    expect(cluster.tasks().map(({ state }) => state)).toEqual(["TASK_RUNNING", "TASK_RUNNING"]);
    expect(why).toContain(reason);
  });
});

test("applies a file with a service and a job", async () => {
  await run({}, async (cluster) => {
    expect((await cluster.apply([{ id: "job", run: { ...RUN, cmd: "true" } }, WEB])).changed).toEqual([
      "/web",
      "/job",
    ]);
  });
});

test("apply returns when canaries pause, and the test promotes them or rolls them back", async () => {
  await run({}, async (cluster) => {
    const deploy = (cmd: string) =>
      cluster.apply({ ...WEB, cmd, instances: 2, labels: { TEPUI_CANARY: "1" } });
    await deploy("one");
    cluster.always(() => cluster.service("web").healthy >= 2);
    for (const [end, cmd] of [
      ["rollback", "one"],
      ["promote", "two"],
    ] as const) {
      await deploy("two");
      expect(cluster.service("web")).toMatchObject({ healthy: 3, canaries: 1, waiting: 0, paused: true });
      await cluster[end]("web");
      expect(cluster.service("web")).toMatchObject({ healthy: 2, canaries: 0, definition: { cmd } });
    }
    await expect(cluster.promote("web")).rejects.toThrow("has no canaries");
  });
});
