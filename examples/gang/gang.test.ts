// Run with `node --test`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startFramework } from "tepui/framework";
import { simulate } from "tepui/simulation";
import { gangs } from "./gang.ts";

test("a gang is whole again after faults", async () => {
  await simulate({ agents: 4, seed: 1 }, async (cluster) => {
    const framework = await startFramework(gangs, cluster.connection());
    await cluster.until(framework.isLeader);
    await framework.put("/train", { workers: 6, cpus: 2, command: "./train" });
    await cluster.run("5 minutes", { faults: ["leader dies", "agent lost"] });
    assert.equal(cluster.containers().length, 6);
  });
});
