// Guards: nothing.
import { expect, onTestFinished, test } from "vitest";
import { startTestCluster } from "../../support/cluster.ts";
import { installVersion } from "../../support/old-version.ts";
import { tepui } from "../../support/tepui.ts";
import { parseReport } from "./report.ts";

test("masters and agents without the newer routes are checked as far as possible", async () => {
  const command = await installVersion("dc2333f2");
  const cluster = await startTestCluster({ masters: 1, agents: 1, command });
  onTestFinished(() => cluster.destroy());
  await cluster.ready();
  const { code, stdout } = await tepui(["doctor", "cluster", "--json", "--master", cluster.apis.join(",")]);
  const { findings, problems, skipped } = parseReport(stdout);
  expect([code, problems, skipped]).toEqual([0, [], ["problems", "store-keys", "reachability"]]);
  expect(findings.filter(({ status }) => status === "skipped").map(({ message }) => message)).toEqual([
    expect.stringContaining("newer release"),
    expect.stringContaining("newer release"),
    expect.stringMatching(/master m1, agent .*newer release/),
  ]);
});
