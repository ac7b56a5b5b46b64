// A cron job that records each run in the database's volume. The volume keeps its containers away from the other agents,
// where a new container could hide a fault.
import { expect } from "vitest";
import type { Cluster } from "../cluster.ts";
import { only, type Witness } from "../witnesses.ts";
import type { Workload } from "./workload.ts";

/** A run can be missed while the cluster is down. */
const RUN_AGE_MS_MAX = 150_000;

/** When the job's tasks ran, in milliseconds. */
export async function runTimes(witnesses: readonly Witness[]): Promise<readonly number[]> {
  const text = await only(witnesses, "shop/db").run("touch /data/runs; cat /data/runs");
  return text
    .split("\n")
    .filter(Boolean)
    .map((seconds) => Number(seconds) * 1_000);
}

export function cron({ shop }: Cluster): Workload {
  let deployedAt = 0;
  return {
    name: "cron job",
    instances: {},
    async deploy() {
      await shop.run(`tepui volume create shop/rows --agent host-1
        tepui job run --name tick --cron '* * * * *' --retries 10 --image busybox --network cluster \\
        -v rows:/data -- 'date +%s >> /data/runs'`);
      deployedAt = Date.now();
    },
    async check(witnesses) {
      const lastRun = (await runTimes(witnesses)).at(-1) ?? deployedAt;
      expect(Date.now() - lastRun, "the age of the last run").toBeLessThan(RUN_AGE_MS_MAX);
    },
  };
}
