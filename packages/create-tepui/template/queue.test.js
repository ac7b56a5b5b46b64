// Every item succeeds exactly once despite injected faults. A seed always produces the same run.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "tepui/simulation";
import { Queue } from "./queue.js";

const items = Array.from({ length: 10 }, (_, i) => ({ id: `item-${i}`, command: `sleep ${30 * i}` }));

for (const seed of [1, 2, 3]) {
  test(`each item runs once, seed ${seed}`, async () => {
    await simulate({ agents: 5, seed }, async (cluster) => {
      const queue = new Queue({ ...cluster.connection(), name: "queue" }, items);
      await queue.start();
      await cluster.run("10 minutes", { faults: ["leader dies", "partition", "agent lost"] });
      // The last fault may restart the longest item.
      await cluster.run("6 minutes");
      assert.equal(queue.done.length, items.length);
      assert.equal(cluster.tasks({ state: "TASK_FINISHED" }).length, items.length);
    });
  });
}
