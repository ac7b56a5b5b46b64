// Hundreds of idle, stalled or non-reading connections must not affect other clients or leak.
// Guards: nothing.
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { afterEach, beforeEach, expect, test } from "vitest";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { openSlowClients } from "./slow-clients.ts";

const SIZES = { idle: 300, unfinished: 100, unread: 30 };
let cluster: TestCluster;

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 0 });
});

afterEach(() => cluster.destroy());

test("many idle connections do not affect other clients and leak no file descriptors", async () => {
  const leader = await cluster.ready();
  const openFiles = async () => (await readdir(`/proc/${leader.pid()}/fd`)).length;
  const before = await openFiles();
  const crowd = await openSlowClients(leader.api, SIZES);
  await eventually("all connections to be accepted", async () => (await openFiles()) >= before + 430);

  const weights = { method: "PUT", body: '[{"role":"busy","weight":2}]' };
  expect((await fetch(`http://${leader.api}/weights`, weights)).status).toBe(200);
  const long = await fetch(`http://${leader.api}/version`, { headers: { "X-Fill": "x".repeat(33_000) } });
  expect([long.status, await long.text()]).toEqual([
    431,
    "Request line and headers exceed 32768 bytes (REQUEST_HEAD_BYTES_MAX)",
  ]);
  const [waited] = crowd.idle;
  waited?.write("GET /health HTTP/1.1\r\nHost: late\r\n\r\n");
  expect(String(await once(waited ?? process, "data"))).toContain("200 OK");

  await crowd.close();
  await eventually("the master to close the connections", async () => (await openFiles()) <= before + 5);
  expect(await getJson(`http://${leader.api}/weights`)).toEqual([{ role: "busy", weight: 2 }]);
});
