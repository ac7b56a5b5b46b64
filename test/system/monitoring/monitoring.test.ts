// Checks the metrics against their consumers: a real Prometheus with the shipped rules, the Grafana dashboard, and
// tools written for Mesos.
// Guards: nothing.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Volumes } from "../../../src/frameworks/sdk/index.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { AGENT_METRICS, MASTER_METRICS } from "./mesos-collectors.ts";
import { panelQueries, seriesOf } from "./queries.ts";

const SHIPPED = join(import.meta.dirname, "../../../monitoring");
let cluster: TestCluster;
let dir: string;
let targets: { readonly masters: string; readonly agents: string };

beforeAll(async () => {
  await ensurePrograms(["prometheus"]);
  dir = await mkdtemp(join(tmpdir(), "tepui-monitoring-"));
  cluster = await startTestCluster({ masters: 3, hasStableLeader: true, agents: 1, hasServices: true });
  const { api } = await cluster.ready();
  await new Volumes({ masters: cluster.apis }).create("data", { size: 10 });
  targets = { masters: api, agents: cluster.agents[0]?.api ?? "" };
});

afterAll(async () => {
  await cluster.destroy();
  await rm(dir, { recursive: true, force: true });
});

test("exposes every metric that Mesos exporters and plugins read", async () => {
  const names = async (address: string) =>
    Object.keys((await getJson(`http://${address}/metrics/snapshot?timeout=4secs`)) as object);
  expect(await names(targets.masters)).toEqual(expect.arrayContaining([...MASTER_METRICS]));
  expect(await names(targets.agents)).toEqual(expect.arrayContaining([...AGENT_METRICS]));
});

test("metrics pass promtool and include everything that the dashboard and alerts query", async () => {
  const exposed = await Promise.all(Object.values(targets).map(metricsOf));
  for (const text of exposed) await promtool(["check", "metrics"], text);
  const known = new Set(exposed.join("\n").match(/(?<=^# TYPE )\w+/gm));
  const queried = await Promise.all(
    ["grafana.json", "alerts.yml"].map((name) => readFile(join(SHIPPED, name), "utf8")),
  );
  const names = new Set(queried.join("\n").match(/\b(tepui|process)_[a-z_]+/g));
  expect(names.size).toBeGreaterThan(40);
  const parts = /_(bucket|count|sum)$/;
  expect([...names].filter((name) => !known.has(name) && !known.has(name.replace(parts, "")))).toEqual([]);
});

test("each alert fires only under its intended condition", async () => {
  await promtool(["check", "config", join(SHIPPED, "prometheus.yml")]);
  await promtool(["test", "rules", join(import.meta.dirname, "alerts.test.yml")]);
});

test("Prometheus has data for every panel and alert", async () => {
  const port = cluster.port + 98;
  const scheduler = new ManualScheduler(cluster, { name: "seen", roles: ["seen"] });
  await scheduler.start();
  const prometheus = await startPrometheus(port);
  try {
    await expect
      .poll(() => metricsOf(targets.masters), { timeout: 60_000, interval: 500 })
      .toContain("tepui_volume_used_bytes{");
    await generateMetrics(scheduler);
    const dashboard = await readFile(join(SHIPPED, "grafana.json"), "utf8");
    const { groups } = (await getData(port, "rules")) as RuleGroups;
    const alerts = groups.flatMap(({ rules }) => rules);
    expect(alerts.length).toBeGreaterThan(10);
    const queried = [
      ...panelQueries(dashboard),
      ...alerts.flatMap(({ name, query }) => seriesOf(query).map((series) => [name, series] as const)),
    ];
    // This cluster has no certificates, tokens or Kubernetes, so it lacks their metrics.
    let empty = queried.filter(([, query]) => !/tepui_expires_in_seconds|tepui_kubernetes_/.test(query));
    await eventually(
      "a result for each query",
      async () => {
        const counts = await Promise.all(empty.map(([, query]) => countOf(port, query)));
        empty = empty.filter((_, i) => counts[i] === 0);
        return empty.length === 0;
      },
      undefined,
      () => JSON.stringify(empty),
    );
    expect(await countOf(port, "up == 1")).toBe(cluster.masters.length + cluster.agents.length);
  } finally {
    await killAndWait(prometheus);
    await scheduler.stop();
  }
});

interface RuleGroups {
  readonly groups: readonly {
    readonly rules: readonly { readonly name: string; readonly query: string }[];
  }[];
}

async function startPrometheus(port: number): Promise<ChildProcess> {
  const jobs = { masters: cluster.apis, agents: cluster.agents.map(({ api }) => api) };
  // JSON is valid YAML.
  const config = {
    global: { scrape_interval: "1s", scrape_timeout: "1s", evaluation_interval: "1s" },
    rule_files: [join(SHIPPED, "alerts.yml")],
    scrape_configs: Object.entries(jobs).map(([kind, targets]) => ({
      job_name: `tepui-${kind}`,
      static_configs: [{ targets }],
    })),
  };
  await writeFile(join(dir, "prometheus.yml"), JSON.stringify(config));
  const args = [
    `--config.file=${dir}/prometheus.yml`,
    `--storage.tsdb.path=${dir}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const prometheus = spawn("prometheus", args, { stdio: "ignore" });
  await eventually("Prometheus to load its rules", async () => {
    const { groups } = (await getData(port, "rules")) as RuleGroups;
    return groups.length > 0;
  });
  return prometheus;
}

/** Generates metrics: a running task, a finished task, a role with a quota limit, and a rejected call. */
async function generateMetrics(scheduler: ManualScheduler): Promise<void> {
  const { api } = await cluster.ready();
  const limits = { cpus: { value: 3 }, mem: { value: 900 } };
  const update_quota = { quota_configs: [{ role: "seen", limits }] };
  expect(await statusOf(api, { type: "UPDATE_QUOTA", update_quota })).toBe(200);
  await scheduler.launch({ id: "runs", cpus: 0.1, mem: 32, command: "sleep 600" });
  await scheduler.launch({ id: "ends", cpus: 0.1, mem: 32, command: "true" });
  await scheduler.until("runs", "TASK_RUNNING");
  await scheduler.until("ends", "TASK_FINISHED");
  const deactivate_agent = { agent_id: { value: "nobody" } };
  expect(await statusOf(api, { type: "DEACTIVATE_AGENT", deactivate_agent })).toBe(400);
}

async function statusOf(api: string, call: object): Promise<number> {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`http://${api}/api/v1`, {
    method: "POST",
    headers,
    body: JSON.stringify(call),
  });
  return response.status;
}

async function metricsOf(address: string): Promise<string> {
  return (await fetch(`http://${address}/metrics`)).text();
}

/** @throws Error with promtool's findings */
async function promtool(args: readonly string[], input = ""): Promise<void> {
  const running = promisify(execFile)("promtool", args);
  running.child.stdin?.end(input);
  const { stdout, stderr } = await running;
  if (args.includes("metrics")) expect(stdout + stderr).toBe("");
}

async function getData(port: number, path: string): Promise<unknown> {
  const { data } = (await getJson(`http://127.0.0.1:${port}/api/v1/${path}`)) as { readonly data: unknown };
  return data;
}

/** Returns the number of series in the query's result. */
async function countOf(port: number, query: string): Promise<number> {
  const { result } = (await getData(port, `query?query=${encodeURIComponent(query)}`)) as {
    readonly result: readonly unknown[];
  };
  return result.length;
}

function killAndWait(process: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    process.once("exit", () => resolve());
    process.kill("SIGKILL");
  });
}
