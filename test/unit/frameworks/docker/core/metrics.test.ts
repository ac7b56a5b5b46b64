// The series of containers, who gets them, and the bounds of a scrape.
// Guards: access.
import { expect, test } from "vitest";
import { METRICS_WORKLOADS_MAX } from "../../../../../src/contract/metrics/limits.ts";
import type { Container } from "../../../../../src/frameworks/docker/model.ts";
import { measuredContainers } from "../../../../../src/frameworks/docker/monitoring/metrics.ts";
import { dispatchLocal } from "../../../../../src/frameworks/shared/api/dispatch.ts";
import { Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";
import { mountMetricsRoutes } from "../../../../../src/frameworks/shared/metrics/routes.ts";
import { nodeClock } from "../../../../../src/host/node/clock.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";
import { seriesIn } from "../../../../support/series.ts";
import { DockerWorld } from "./world.ts";

const COMPOSE = { namespace: "shop", labels: { "com.docker.compose.oneoff": "False" } };

async function scrape(containers: readonly Container[], rights: Rights | null = null): Promise<string> {
  const workloads = () => ({ container: measuredContainers(containers), job: undefined });
  const [route] = mountMetricsRoutes({ workloads, isLeader: () => true, agents: async () => [] }, nodeClock);
  const match = { kind: "found", route: assertDefined(route, "the route"), params: {} } as const;
  const { content } = await dispatchLocal({ rights, method: "GET", path: "/v2/metrics" }, match, undefined);
  return content?.kind === "pieces" ? [...content.pieces].join("") : "";
}

test("a container that has failed is still desired, unlike one that was stopped or has completed", async () => {
  const world = new DockerWorld();
  for (const id of ["up", "stopped", "leak"]) void world.run(id, COMPOSE);
  void world.run("crashed", { ...COMPOSE, runMs: 100, exitCode: 1 });
  void world.run("migration", { ...COMPOSE, runMs: 100, exitCode: 0 });
  void world.run("retried", {
    namespace: "shop",
    restart: "on-failure",
    retries: 2,
    runMs: 100,
    exitCode: 1,
  });
  void world.run("one-off", { namespace: "shop" });
  await world.advance(20_000);
  void world.stop("stopped");
  const reason = "REASON_CONTAINER_LIMITATION_MEMORY";
  world.cluster.setTaskState(world.get("leak")?.task?.id ?? "", "TASK_FAILED", { reason });
  await world.advance(5_000);
  const { containers } = world.stored();
  const text = await scrape(containers);
  const rows = containers.map(({ name }) => [name, Object.values(seriesIn(text, `/shop/${name}`))]);
  // Desired, running, healthy, restarts and OOM kills.
  expect(Object.fromEntries(rows)).toEqual({
    up: [1, 1, 1, 0, 0],
    stopped: [0, 0, 0, 0, 0],
    leak: [1, 0, 0, 0, 1],
    crashed: [1, 0, 0, 0, 0],
    migration: [0, 0, 0, 0, 0],
    retried: [1, 0, 0, 2, 0],
    "one-off": [],
  });
  expect(text).toContain('tepui_workloads_up{kind="job"} 0\n');
});

test("a team neither sees nor displaces the containers of another", async () => {
  const world = new DockerWorld();
  void world.create("db", COMPOSE);
  await world.advance(1_000);
  const db = assertDefined(world.get("db"), "the container");
  const many = Array.from({ length: METRICS_WORKLOADS_MAX + 3 }, (_, n) => ({
    ...db,
    namespace: "lab",
    name: `c${n}`,
  }));
  // Outside namespaces, a container's path can equal that of a namespace.
  const containers = [...many, db, { ...db, namespace: "", name: "shop" }];
  const all = await scrape(containers);
  expect(all.match(/^tepui_workload_restarts_total/gm)).toHaveLength(METRICS_WORKLOADS_MAX + 2);
  expect(all).toContain('tepui_workloads_omitted{namespace="lab",kind="container"} 3\n');
  const view = { rules: [{ paths: ["/shop", "/shop/%"], isAllowed: true }], denial: "no rule" };
  const rights = new Rights({ principal: "kim", view, change: view, runAs: async () => undefined });
  const names = (await scrape(containers, rights)).match(/(?<=name(space)?=")[^"]*/g);
  expect(new Set(names)).toEqual(new Set(["shop", "/shop/db"]));
});
