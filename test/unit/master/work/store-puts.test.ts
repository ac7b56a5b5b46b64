// How often the services write an instance to their store.
import { expect, it } from "vitest";
import { START_WRITE_DELAY_MS } from "../../../../src/frameworks/services/core/limits.ts";
import { FOREVER, Lab } from "../../state/queue/lab.ts";

const INSTANCES = 10;
const CHECKED = {
  portDefinitions: [{ port: 0 }],
  healthChecks: [{ protocol: "MESOS_HTTP", path: "/", portIndex: 0 }],
};

async function deploy(app: object, healthyAfterMs?: number): Promise<Lab> {
  const lab = new Lab({ cpus: [4, 4], hasStores: true });
  const health = healthyAfterMs === undefined ? [] : [{ afterMs: healthyAfterMs, isHealthy: true }];
  lab.behaviors.set("/a/web", () => ({ runMs: FOREVER, health }));
  lab.putService("/a/web", { role: "a", instances: INSTANCES, cpus: 0.1, mem: 1, ...app });
  await lab.run(3);
  return lab;
}

/** The distinct sequences of records that the instances have had. */
function writesOf({ events }: Lab): readonly string[] {
  const puts = events.flatMap((event) => (event.kind === "StoreChanged" ? event.put : []));
  const byInstance = Map.groupBy(
    puts.filter(({ key }) => key.startsWith("instance/")),
    ({ key }) => key,
  );
  expect(byInstance.size).toBe(INSTANCES);
  const describe = ({ value }: { readonly value: string }) =>
    value.includes('"isHealthy":true') ? "healthy" : /"condition":"(\w+)"/.exec(value)?.[1];
  return [...new Set(byInstance.values().map((records) => records.map(describe).join(", ")))];
}

it("writes an instance without checks before its launch, and when it runs", async () => {
  const lab = await deploy({});
  await lab.run(60);
  expect(writesOf(lab)).toEqual(["Provisioned, Running"]);
});

it("writes the start and the first result of the checks together", async () => {
  const lab = await deploy(CHECKED, 1_000);
  await lab.run(60);
  expect(writesOf(lab)).toEqual(["Provisioned, healthy"]);
});

it("writes the start alone if the checks take long", async () => {
  const lab = await deploy(CHECKED, 30_000);
  await lab.run(START_WRITE_DELAY_MS / 1_000);
  expect(writesOf(lab)).toEqual(["Provisioned, Running"]);
  await lab.run(60);
  expect(writesOf(lab)).toEqual(["Provisioned, Running, healthy"]);
});

it("writes the start at once if a restart policy counts the runs", async () => {
  const lab = await deploy({ ...CHECKED, labels: { TEPUI_RESTART: "none" } }, 30_000);
  expect(writesOf(lab)).toEqual(["Provisioned, Running"]);
});

it("keeps the tasks whose start was not written before a failover", async () => {
  const lab = await deploy(CHECKED, 30_000);
  expect(writesOf(lab)).toEqual(["Provisioned"]);
  lab.services.crash(1_000);
  await lab.run(60);
  expect(writesOf(lab)).toEqual(["Provisioned, Running, healthy"]);
  expect(lab.launches).toHaveLength(INSTANCES);
});
