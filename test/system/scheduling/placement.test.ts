// The master and the frameworks agree on where a member's tasks fit, on a cluster with the settings of `tepui setup`.
// The agents have the numeric attributes rack:1 and rack:2, and the second one has more memory.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import type { Site } from "../../machines/site.ts";

let cluster: SetupCluster;
let member: Environment;

const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
const run = (script: string) => cluster.workstation.run(script, { env: member });
const shows = (script: string) =>
  expect.poll(() => run(`${script} 2>&1 || true`), { timeout: 45_000, interval: 1_500 });

async function prepare({ workstation }: Site, production: string): Promise<void> {
  for (const rack of [1, 2]) {
    const file = join(production, `a${rack}`, "agent.json");
    const own = { attributes: `rack:${rack}`, resources: `cpus:4;mem:${2_048 * rack}` };
    await workstation.write(file, JSON.stringify({ ...JSON.parse(await workstation.read(file)), ...own }));
  }
}

async function startJob(name: string, rack: number, more: object): Promise<void> {
  const placement = { constraints: [{ attribute: "rack", operator: "IS", value: `${rack}` }] };
  const job = {
    id: `shop.${name}`,
    run: { cmd: "echo started; sleep 900", cpus: 3, mem: 32, placement, ...more },
  };
  await run(
    `echo '${JSON.stringify(job)}' > job.json && tepui job apply job.json && tepui job start ${name} -d`,
  );
  await shows(`tepui job logs ${name} --task 0`).toMatch(/^started$/m);
}

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 2, prepare });
  await asAdmin(
    "tepui namespace create shop --allow plain-processes --allow host-network --allow root=all --max share=100",
  );
  member = await cluster.member("kim", "shop", "developer");
});

afterAll(() => cluster?.destroy());

test("gangs start in their racks, and an urgent job preempts only in its own", async () => {
  await startJob("older", 2, { gang: true, instances: 2, cpus: 1.5 });
  await startJob("younger", 1, { gang: true, instances: 2, cpus: 1.5 });
  await startJob("urgent", 2, { priority: 10 });
  expect(await run("tepui job runs older")).toContain("preemption");
  expect(await run("tepui job runs younger")).not.toContain("preemption");
  await run("tepui job stop older");
});

test("an update that stops first and fits only on an agent in maintenance changes nothing", async () => {
  const curl = `curl -fsS --cacert "$TEPUI_CA" --cert "$TEPUI_CERT" --key "$TEPUI_KEY" https://$TEPUI_MASTER`;
  const schedule = (windows: readonly object[]) =>
    asAdmin(`${curl}/maintenance/schedule -d '${JSON.stringify({ windows })}'`);
  const machine = { hostname: cluster.servers[1]?.hostname, ip: cluster.servers[1]?.address };
  await schedule([{ machine_ids: [machine], unavailability: { start: { nanoseconds: 1 } } }]);
  const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
  const app = { id: "/shop/db", cmd: "echo $MESOS_TASK_ID; sleep 900", cpus: 0.1, mem: 64, upgradeStrategy };
  await run(`echo '${JSON.stringify(app)}' > db.json && tepui service apply db.json`);
  await shows("tepui service logs db").toContain("shop_db");
  const before = await run("tepui service logs db");

  expect(await run("timeout 30 tepui service update db --mem 2500 2>&1 || echo exit $?")).toMatch(
    /is in maintenance.*exit 1\b/s,
  );
  expect(await run("tepui service logs db")).toBe(before);
  expect(await run("tepui service ls")).toContain("1/1");

  await schedule([]);
  await run("tepui service update db --mem 2500");
});
