// The masters apply the jobs' minimum offers, so an outdated minimum would keep a smaller task waiting.
// Guards: nothing.
import { expect, test } from "vitest";
import { MINIMUM_OFFERS_ROLES_MIN } from "../../../../src/frameworks/jobs/core/limits.ts";
import { simulate } from "../../../../src/testkit/index.ts";

const TEAMS = Array.from({ length: MINIMUM_OFFERS_ROLES_MIN + 2 }, (_, at) => `team${at}`);
const faults = ["leader dies", "services process dies", "connection reset"] as const;

test("a small task passes the large ones of many teams, which all finish across failovers", async () => {
  const options = {
    seed: "1",
    agents: [{ count: 2, cpus: 5, mem: 4_000 }],
    namespaces: Object.fromEntries(TEAMS.map((team) => [team, {}])),
    tasks: ({ job = "" }) => ({ runsFor: job.endsWith("small") ? "1s" : "30s" }),
  };
  await simulate({ ...options, quiet: true, shrinkFor: 0 }, async (cluster) => {
    const start = async (team: string, name: string, cpus: number) => {
      await cluster.apply({
        id: `${team}.${name}`,
        run: { docker: { image: "batch" }, cpus, mem: 100, instances: 2 },
      });
      await cluster.startJob(`${team}/${name}`);
    };
    for (const team of TEAMS) await start(team, "large", 4);
    await cluster.run("10s");
    await start("team7", "small", 0.5);
    await cluster.until(() => cluster.job("team7/small").succeeded === 1, { within: "15s" });
    expect(cluster.job("team7/large").succeeded).toBe(0);
    await cluster.run("1m", { faults });
    await cluster.until(() => TEAMS.every((team) => cluster.job(`${team}/large`).succeeded === 1), {
      within: "6m",
    });
  });
}, 60_000);
