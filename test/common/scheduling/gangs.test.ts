// A gang loses one of its two machines.
import { expect } from "vitest";
import type { JobView } from "../../../src/cli/client/jobs.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";

const test = clusterTests({ agents: [{}, {}] });

// A plain process may write to shared files, so its gang would wait longer.
test.inProcessOnly(
  "a gang whose machine loses power starts again when the agent is marked unreachable",
  async (cluster) => {
    await cluster.createNamespace("vision", "--max share=100");
    const kim = await cluster.member("kim", "vision");
    const [kept, lost] = cluster.agents;
    const hosts = async () => {
      const { activeRuns = [] }: JobView = JSON.parse(await kim.run("job show power --json"));
      return activeRuns[0]?.tasks.map(({ host }) => host).sort();
    };
    // Both tasks fit on the first agent, but only after the blocker has gone.
    const idle = "'echo attempt $TEPUI_ATTEMPT; exec sleep 600'";
    await kim.run(`job run blocker -d --gang -n 2 --cpus 2.5 -- ${idle}`);
    await kim.shows("job runs blocker", "running");
    await kim.run(
      `job run power -d --gang -n 2 --cpus 1 --retries 0 --image busybox --network host -- ${idle}`,
    );
    await kim.shows("job logs power", /(attempt 1.*){2}/s);
    expect(await hosts()).toEqual([kept?.hostname, lost?.hostname]);
    await kim.run("job stop blocker");
    await lost?.losePower();
    // A service is replaced after 56 seconds.
    await until(async () => expect(await hosts()).toEqual([kept?.hostname, kept?.hostname]), 90_000);
    await kim.shows("job show power", /0 +running .*\n1 +running /);
  },
);
