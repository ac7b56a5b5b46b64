// Guards: nothing.
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";

const test = clusterTests({ agents: [{}, {}] });

test.real(
  "the healthy version is restarted, moved and scaled, also after a restart of the daemons",
  async (cluster) => {
    await cluster.createNamespace("shop", "--max share=100");
    const kim = await cluster.member("kim", "shop");
    const healthChecks = [
      {
        protocol: "COMMAND",
        command: { value: "test -e ready" },
        delaySeconds: 0,
        intervalSeconds: 2,
        timeoutSeconds: 1,
      },
    ];
    const app = { id: "/shop/web", instances: 2, cpus: 0.1, mem: 32, healthChecks };
    type Task = { id: string; slaveId: string; healthCheckResults?: { alive: boolean }[] };
    const healthy = (count: number, isCounted = (_: Task) => true) =>
      until(async () => {
        const tasks: Task[] = JSON.parse(await kim.get("/v2/apps/shop/web/tasks")).tasks;
        const found = tasks.filter((task) => task.healthCheckResults?.[0]?.alive && isCounted(task));
        expect(found).toHaveLength(count);
        return found;
      });
    await kim.run("service apply -", { ...app, cmd: "touch ready; sleep 900" });
    await kim.run("service apply -d -", { ...app, cmd: "sleep 900; touch ready" });
    await cluster.restart([...cluster.masters, ...cluster.services]);

    const ids = (await healthy(2)).map(({ id }) => id);
    await kim.post("/v2/tasks/delete", { ids });
    const [first] = await healthy(2, ({ id }) => !ids.includes(id));
    await cluster.admin.run(`agents drain ${first?.slaveId} --wait 40`);
    await healthy(2, ({ slaveId }) => slaveId !== first?.slaveId);
    await kim.run("service scale web 3 --force -d");
    await healthy(3);
    expect(await kim.run("service show web")).toMatch(/running, healthy .* old\n/);
    await kim.run("service rollback web");
    expect(await kim.run("service ls")).toMatch(/3\/3 +touch ready/);
  },
);
