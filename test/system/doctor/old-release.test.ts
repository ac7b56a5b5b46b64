import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startTestCluster } from "../../support/cluster.ts";
import { commandOf, unpackVersion } from "../../support/old-version.ts";
import { tepui } from "../../support/tepui.ts";
import { parseReport } from "./report.ts";

test("masters and agents without the newer routes are checked as far as possible", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-doctor-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  const command = commandOf(await unpackVersion("dc2333f2", dir));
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
