// An unchanged release of many services writes nothing, and many previews leave nothing behind.
// Guards: nothing.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { clusterTests } from "../../cluster/tests.ts";
import { until } from "../../cluster/until.ts";
import type { User } from "../../cluster/user.ts";
import { jobOf, outcomeOf, requestOf, send, storedKeys } from "./client.ts";

const SERVICES = 500;
const PREVIEWS = 200;

let kim: User;

const { inProcessOnly: test } = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("shop", "--max share=100");
  kim = await cluster.member("kim", "shop");
});

const idle = (name: string) => ({ id: `/shop/${name}`, cmd: "sleep 9000", cpus: 0.1, mem: 32, instances: 0 });
const release = (body: object) => send(kim, "POST", "/v2/releases", body);

test(`an unchanged release of ${SERVICES} services is one request, which writes nothing`, async ({
  admin,
}) => {
  const file = requestOf(Array.from({ length: SERVICES }, (_, at) => idle(`many/s${at}`)));
  await outcomeOf(kim, await release(file));
  const before = await storedKeys(admin);
  expect(await release(file)).toMatchObject({ changes: [], release: { number: 1, status: "finished" } });
  const ownIn = (keys: string) => keys.split("\n").filter((line) => line.includes("/shop/many"));
  expect(ownIn(await storedKeys(admin))).toEqual(ownIn(before));
  await send(kim, "DELETE", "/v2/applications/shop/many");
});

test(`${PREVIEWS} previews fit into one namespace, and expire without a trace`, async ({ admin }) => {
  for (let at = 0; at < PREVIEWS; at++) {
    const apps = ["web", "worker", "db"].map((name) => idle(`pr-${at}/${name}`));
    await release(requestOf(apps, [jobOf(`pr-${at}/report`, "v1")], { expiresAfterSeconds: 120 }));
  }
  await until(async () => expect(JSON.parse(await kim.get("/v1/jobs"))).toHaveLength(PREVIEWS));
  await sleep(120_000);
  await until(async () => expect(await storedKeys(admin)).not.toMatch(/pr-|many/));
});
