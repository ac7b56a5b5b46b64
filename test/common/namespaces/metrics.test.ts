// A member scrapes the state of the team's workloads, and of no others.
// Guards: access.
import { expect } from "vitest";
import { seriesIn } from "../../support/series.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const test = clusterTests({ agents: [{}, {}], services: 2 }, async (cluster) => {
  for (const name of ["shop", "shop2", "lab"]) await cluster.createNamespace(name);
});

const scrape = async (user: User, name: string) => seriesIn(await user.get("/v2/metrics"), name);
const reports = (user: User, name: string, expected: object) =>
  until(async () => expect(await scrape(user, name)).toMatchObject(expected), 90_000);
const instances = (desired: number, running: number, healthy: number) => ({
  workload_instances_desired: desired,
  workload_instances_running: running,
  workload_instances_healthy: healthy,
});
const job = (id: string, cmd: string, cpus = 0.1) => ({ id, run: { cmd, cpus, mem: 32, disk: 0 } });

test("a member gets only the team's series and agents", async (cluster) => {
  const { admin } = cluster;
  const [kim, lee] = [await cluster.member("kim", "shop2"), await cluster.member("lee", "shop", "viewer")];
  await kim.run("service apply -", { id: "hush", cmd: "sleep 3600", cpus: 0.1 });
  await kim.request("POST", "/v1/jobs", job("shop2.hush-job", "true"));
  await admin.run("service apply -", { id: "/shop/web", cmd: "sleep 3600", instances: 0 });
  await admin.run("service apply -", { id: "/shopping", cmd: "sleep 3600", instances: 0 });
  const viewOf = async (user: User) => [
    [...new Set((await user.get("/v2/metrics")).match(/(?<=name(space)?=")[^"]*/g))].sort().join(" "),
    JSON.parse(await user.get("/v2/discovery/agents")).length,
  ];
  expect(await viewOf(lee)).toEqual(["/shop/web shop", 0]);
  expect(await viewOf(kim)).toEqual(["/shop2/hush /shop2/hush-job shop2", 1]);
  expect(await viewOf(admin)).toEqual([" /shop/web /shop2/hush /shop2/hush-job /shopping shop shop2", 2]);
  for (const path of ["/v2/metrics", "/v2/discovery/agents"])
    expect((await cluster.withToken("unknown").request("GET", path)).status).toBe(401);
});

test("a service that waits or is unhealthy keeps its series, and its rollout ages", async (cluster) => {
  const kim = await cluster.member("ann", "lab");
  const healthChecks = [
    { protocol: "COMMAND", command: { value: "test -f ready" }, intervalSeconds: 2, timeoutSeconds: 1 },
  ];
  const deploy = (fields: object) =>
    kim.request("PUT", "/v2/apps/lab/web?force=true", {
      cmd: "sleep 3600",
      cpus: 0.1,
      instances: 2,
      ...fields,
    });
  await deploy({ cpus: 64 });
  await reports(kim, "/lab/web", {
    ...instances(2, 0, 0),
    workload_rollout_seconds: expect.toSatisfy((s) => s > 1),
  });
  await deploy({ healthChecks, cmd: "sleep 3600; touch ready" });
  await reports(kim, "/lab/web", instances(2, 2, 0));
  await deploy({ healthChecks, cmd: "touch ready; sleep 3600" });
  await reports(kim, "/lab/web", {
    ...instances(2, 2, 2),
    workload_rollout_seconds: 0,
    workload_restarts_total: 0,
  });
});

test.inProcessOnly("restarts and OOM kills survive an update and a failover", async (cluster) => {
  const kim = await cluster.member("bob", "lab");
  const deploy = (cmd: string) => kim.request("PUT", "/v2/apps/lab/leak?force=true", { cmd, cpus: 0.1 });
  await deploy("tail /dev/zero");
  await reports(kim, "/lab/leak", { workload_oom_kills_total: expect.toSatisfy((count) => count >= 2) });
  await deploy("sleep 3600");
  await reports(kim, "/lab/leak", { ...instances(1, 1, 1), workload_rollout_seconds: 0 });
  const before = await scrape(kim, "/lab/leak");
  expect(before.workload_restarts_total).toBeGreaterThanOrEqual(2);
  await cluster.restart(cluster.services);
  await reports(kim, "/lab/leak", before);
});

test.inProcessOnly("a job reports its failures, its last success and its missed runs", async (cluster) => {
  const kim = await cluster.member("eve", "lab");
  const positive = expect.toSatisfy((value) => value > 0);
  await kim.request("POST", "/v1/jobs", job("lab.report", "tail /dev/zero"));
  await kim.request("POST", "/v1/jobs/lab.report/runs");
  const counts = { job_failures_total: 1, workload_oom_kills_total: 1, job_scheduled: 0 };
  await reports(kim, "/lab/report", {
    ...counts,
    job_last_run_failed: 1,
    job_last_success_timestamp_seconds: 0,
  });
  expect(await kim.run("why /lab/report")).toContain("Memory limit");
  await kim.request("PUT", "/v1/jobs/lab.report", job("lab.report", "true"));
  await kim.request("POST", "/v1/jobs/lab.report/runs");
  await reports(kim, "/lab/report", {
    ...counts,
    job_last_run_failed: 0,
    job_last_success_timestamp_seconds: positive,
  });
  await kim.request("PUT", "/v1/jobs/lab.report", job("lab.report", "true", 64));
  await kim.request("POST", "/v1/jobs/lab.report/schedules", {
    id: "s",
    cron: "* * * * *",
    concurrencyPolicy: "FORBID",
  });
  await reports(kim, "/lab/report", { job_scheduled: 1, job_overdue_seconds: positive });
  await reports(kim, "/lab/report", { job_last_missed_timestamp_seconds: positive });
});
