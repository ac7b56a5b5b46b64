// A team's database keeps its place while its job array waits for any CPU that becomes free.
import { expect } from "vitest";
import type { ClusterTask } from "../../../src/cli/client/tasks.ts";
import type { QueuePage } from "../../../src/history/index.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const TASKS = 20;

let kim: User;

const test = clusterTests({ agents: [{ cpus: 3 }, { cpus: 3 }] }, async (cluster) => {
  await cluster.createNamespace("shop", "--limit cpus:2.5");
  kim = await cluster.member("kim", "shop");
  await kim.run("service run db --cpus 1 -v data:data -e LIFETIME=3600 -- 'sleep $LIFETIME; exit 1'");
  await kim.run(`job run array -d --cpus 1 --instances ${TASKS} -- sleep 3600`);
  await until(() => expectJobTasks(1));
});

async function expectJobTasks(started: number): Promise<void> {
  const { rows }: QueuePage = JSON.parse(await kim.run("queue array --json"));
  expect(TASKS - (rows[0]?.count ?? 0)).toBe(started);
}

async function expectRestart(cause: () => Promise<unknown>): Promise<void> {
  const tasks = async (): Promise<readonly ClusterTask[]> =>
    JSON.parse(await kim.run("ps -a --json /shop/db"));
  const before = (await tasks()).map(({ id }) => id);
  await cause();
  await until(async () =>
    expect((await tasks()).filter(({ id }) => !before.includes(id))).toMatchObject([
      { state: "TASK_RUNNING" },
    ]),
  );
}

test("at the quota, the service survives a larger update", async () => {
  await expectRestart(() => kim.run("service update db --cpus 1.5"));
  await expectRestart(() => kim.run("service update db --cpus 1"));
  await expectJobTasks(1);
});

test("the service survives a crash while the services process is down and the master restarts", async (cluster) => {
  await cluster.admin.run("quota set shop --limit cpus:100");
  await until(() => expectJobTasks(5));
  await kim.run("service update db -e LIFETIME=20");
  await expectRestart(async () => {
    await cluster.services[0]?.stop("SIGTERM");
    await kim.shows("queue", /RESTART OF.+\n\/shop\/db +service +cpus:1/);
    await cluster.restart([...cluster.masters, ...cluster.services]);
  });
  await until(() => expectJobTasks(5));
});
