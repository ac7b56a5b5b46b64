// Replays 477 exchanges recorded from Marathon against a real cluster that runs their tasks.
// Guards: nothing.
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { sendRequest } from "../../unit/api/support/client.ts";
import { EXPECTED, type ExpectedDifference } from "./differences.ts";
import { AREAS } from "./recordings.ts";
import { type Difference, replayArea } from "./replay.ts";

const used = new Set<ExpectedDifference>();
let cluster: TestCluster;
let port: number;

beforeAll(async () => {
  // Marathon was recorded without these features.
  vi.stubEnv("TEPUI_DISABLE_FEATURES", "secrets,gpu_resources");
  cluster = await startTestCluster({ masters: 1, agents: 2, hasServices: true });
  await cluster.ready();
  port = Number(cluster.services?.api.split(":")[1]);
  await eventually(
    "the services to be active",
    async () => (await sendRequest(port, { path: "/v2/info" })).status === 200,
  );
});

afterAll(async () => {
  await cluster.destroy();
});

it.each(AREAS)("%s", async (area) => {
  const found = await replayArea(port, area, isExpected);
  expect(found).toEqual([]);
});

it("uses every entry in the table of expected differences", () => {
  const unused = EXPECTED.filter((row) => row.isIntermittent !== true && !used.has(row));
  expect(unused.map(({ what }) => String(what))).toEqual([]);
});

function isExpected({ exchange, what }: Difference): boolean {
  const row = EXPECTED.find((each) => each.exchange.test(exchange) && each.what.test(what));
  if (row !== undefined) used.add(row);
  return row !== undefined;
}
