// A simulated service keeps its pinned secret through failovers, until a rollout.
import { expect, test } from "vitest";
import { simulate } from "../../../src/testkit/index.ts";
import type { StartingTask } from "../../../src/testkit/types.ts";

const WEB = {
  id: "/web",
  cmd: "sleep 9000",
  cpus: 0.1,
  mem: 32,
  env: { KEY: { secret: "key" } },
  secrets: { key: { source: "key" } },
};

test("new instances get the pinned value after the leader has died, and the new one after a rollout", async () => {
  const values: (string | undefined)[] = [];
  const tasks = ({ environment }: StartingTask) => void values.push(environment.KEY);
  await simulate({ seed: 1, shrinkFor: 0, quiet: true, secrets: { key: "old" }, tasks }, async (cluster) => {
    await cluster.apply(WEB);
    await cluster.setSecret("key", "new");
    const [on = ""] = cluster.service("web").agents;
    await cluster.run("30s", {
      faults: [
        { fault: "leader dies", at: 0 },
        { fault: "agent drained", on, at: "10s", for: "1m" },
      ],
    });
    expect(values).toEqual(["old", "old"]);
    await cluster.setSecret("key", "newer", { restart: true });
    expect(values).toEqual(["old", "old", "newer"]);
  });
});
