// Drains of an agent while the other one has no room.
// Guards: access.

import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { runningTasks, sleeper } from "./running.ts";

const LONGER_THAN_HANDOVER_MS = 660_000;
let kim: User;
let [here, other] = ["", ""];
let before: unknown;

const test = clusterTests({ agents: [{}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
  await kim.run("service apply -", sleeper("web", 4));
  await cluster.admin.run("service apply -", { ...sleeper("", 3), id: "/payroll" });
  const tasks = await runningTasks(kim, "web");
  [before, here] = [tasks, tasks[0]?.host ?? ""];
  other = cluster.agents.find(({ hostname }) => hostname !== here)?.hostname ?? "";
});

test.real("the dry run says what cannot move, and changes nothing", async ({ admin }) => {
  expect(await admin.run(`agents drain ${here} --dry-run`)).toMatch(
    /Cannot move an instance of service \/shop\/web: .*4 cpus.*\nThe drain waits/i,
  );
  expect(await admin.run("agents list")).not.toContain("drain");
});

test.real("the drain waits and says why, also after a restart of all daemons", async (cluster) => {
  expect(await cluster.admin.fails(`agents drain ${here} --wait 1`)).toContain(
    "Service /shop/web has not moved yet",
  );
  const daemons = [...cluster.masters, ...cluster.services, ...cluster.agents];
  await Promise.all(daemons.map((each) => each.stop("SIGKILL")));
  for (const each of daemons) each.start();
  await kim.shows(
    "why web",
    new RegExp(`1 instance must leave ${here}.*insufficient resources.*you may not view \\(3 `, "s"),
  );
  expect(await kim.run("why web --json")).not.toContain("payroll");
  expect(await cluster.admin.run("why /shop/web")).toContain("service /payroll (3 ");
});

test("the instance outlives the handover time, and the wait is a problem and an event", async ({ admin }) => {
  await sleep(LONGER_THAN_HANDOVER_MS);
  expect(await runningTasks(kim, "web")).toEqual(before);
  expect(await admin.get(`/tepui/v1/history/problems?now=${Date.now()}`)).toContain(
    `The drain of ${here} waits for service shop/web`,
  );
  expect(await kim.run("events web")).toContain("did not leave a draining agent");
});

test.real("reactivate cancels the drain of a full agent, and Mesos' call does not", async ({ admin }) => {
  const { id } = JSON.parse(await admin.run(`agents show ${here} --json`));
  await expect(
    admin.post("/api/v1", { type: "REACTIVATE_AGENT", reactivate_agent: { agent_id: { value: id } } }),
  ).rejects.toThrow("DRAINING");
  expect(await kim.fails(`agents reactivate ${here}`)).toContain("reactivate_agents");
  await admin.run(`agents reactivate ${here}`);
  await kim.shows("why web", "1 of 1 running, no problem found");
  await admin.shows("events", "drain canceled");
  expect(await runningTasks(kim, "web")).toEqual(before);
});

test.real("--force ends the wait", async ({ admin }) => {
  await admin.run(`agents drain ${here}`);
  await admin.run(`agents drain ${here} --force --wait 20`);
  await kim.shows("events web", "task stopped by a drain");
});

async function restore(admin: User, fields: object = {}) {
  await admin.run(`agents reactivate ${here}`);
  await kim.run("service rm web");
  await kim.run("service apply -", sleeper("web", 4, fields));
}

test("--max-grace, the service's own deadline and Mesos' DRAIN_AGENT keep their meaning", async ({
  admin,
}) => {
  await restore(admin);
  await admin.run(`agents drain ${here} --max-grace 15 --wait 20`);

  await restore(admin, { labels: { TEPUI_HANDOVER_SECONDS: "600" } });
  expect((await admin.succeeds(`agents drain ${here}`)).stderr).toContain("stop it after 600 s");
  await sleep(LONGER_THAN_HANDOVER_MS);
  expect(await runningTasks(kim, "web")).toEqual([]);

  await restore(admin);
  const { id } = JSON.parse(await admin.run(`agents show ${here} --json`));
  await admin.post("/api/v1", { type: "DRAIN_AGENT", drain_agent: { agent_id: { value: id } } });
  await sleep(LONGER_THAN_HANDOVER_MS);
  expect(await runningTasks(kim, "web")).toEqual([]);
});

test("the plan counts its earlier moves, and the drain ends when there is room", async ({ admin }) => {
  await admin.run(`agents deactivate ${other}`);
  await restore(admin, { cpus: 1, instances: 2 });
  await admin.run(`agents reactivate ${other}`);
  expect(JSON.parse(await admin.run(`agents drain ${here} --dry-run --json`))).toMatchObject({
    workloads: [{ outcome: "moves", to: other }, { outcome: "blocked" }],
  });
  await admin.run(`agents drain ${here}`);
  await until(async () =>
    expect((await runningTasks(kim, "web")).map(({ host }) => host).sort()).toEqual([here, other].sort()),
  );
  await admin.run("service rm /payroll");
  await admin.shows("agents list", "drained");
  expect(await runningTasks(kim, "web")).toMatchObject([{ host: other }, { host: other }]);
});

test("the plan and why know that services avoid a host whose maintenance window is near", async ({
  admin,
}) => {
  await admin.run(`agents reactivate ${here}`);
  await admin.run(`maintenance schedule ${here} --start 20m`);
  expect(await admin.run(`agents drain ${other} --dry-run`)).toMatch(/Cannot move .*maintenance/);
  await admin.run(`maintenance schedule ${other} --start 20m`);
  await kim.shows("why web", `2 instances must leave ${other} for its maintenance`);
});

test("a member's plan has nothing of other namespaces", async (cluster) => {
  await cluster.createNamespace("bank");
  const { id } = JSON.parse(await cluster.admin.run(`agents show ${other} --json`));
  const planOf = async (user: User) => JSON.parse(await user.get(`/tepui/v1/history/drain/${id}`)).workloads;
  expect(await planOf(kim)).toHaveLength(2);
  expect(await planOf(await cluster.member("lee", "bank"))).toEqual([]);
});
