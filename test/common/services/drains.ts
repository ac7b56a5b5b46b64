// A database with a local volume, for the tests of whole drains.

import { expect } from "vitest";
import type { DrainStatus } from "../../../src/kernel/agents/drain-run.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { runningTasks, sleeper } from "./running.ts";

export const DRAINS = "/tepui/v1/drains";

export function startDatabase(admin: User): Promise<string> {
  const container = { type: "MESOS", volumes: [{ name: "data", containerPath: "data", mode: "RW" }] };
  return admin.run("service apply -", sleeper("db", 1, { container }));
}

/** Reactivates all agents. @returns the database's agent, and the other one */
export async function sides({ admin, agents }: Cluster) {
  for (const { hostname } of agents) await admin.attempt(`agents reactivate ${hostname}`);
  await until(async () => expect(await runningTasks(admin, "db")).toHaveLength(1));
  const here: string = JSON.parse(await admin.run("volume show shop/data --json")).hostname;
  return { here, other: agents.find(({ hostname }) => hostname !== here)?.hostname ?? "" };
}

export async function drainOf(user: User, host: string): Promise<DrainStatus | undefined> {
  return JSON.parse(await user.get(`${DRAINS}?agent=${host}`)).drains[0];
}

export function untilDrain(user: User, host: string, status: object): Promise<void> {
  return until(async () => expect(await drainOf(user, host)).toMatchObject(status));
}

export async function expectMoved(admin: User, here: string, other: string): Promise<void> {
  await untilDrain(admin, here, { step: "drained" });
  expect(await runningTasks(admin, "db")).toMatchObject([{ host: other }]);
}

/** Starts a job on the database's agent. */
export async function startJob(cluster: Cluster, name: string, seconds: number) {
  const { here, other } = await sides(cluster);
  await cluster.admin.run(`agents deactivate ${other}`);
  await cluster.admin.run(`job run shop/${name} -d -- sleep ${seconds}`);
  await cluster.admin.shows("agents list", /active +2/);
  await cluster.admin.run(`agents reactivate ${other}`);
  return { here, other };
}
