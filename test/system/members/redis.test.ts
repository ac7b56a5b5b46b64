// examples/databases/redis.yaml and redis-queue.yaml, with conda-forge's Redis.
// Guards: nothing.
import { expect } from "vitest";
import { redisStandIn } from "../../images/databases.ts";
import { testDatabase } from "./scenario.ts";

const SET = "timeout 2 redis-cli -c -h redis set";

testDatabase({
  name: "redis",
  images: async () => [await redisStandIn()],
  async beforeBootstrap(run) {
    await run.apply("redis-queue.yaml");
    await run.exec(
      "queue",
      "redis-cli -e -h queue rpush jobs first; test $(ls -ld appendonlydir | cut -d' ' -f3) = redis",
    );
  },
  writer: {
    image: "redis:8.12",
    script: `n=0; while n=$((n + 1)); do ${SET} $MESOS_TASK_ID-$n x | grep -qx OK && echo ack $MESOS_TASK_ID-$n; sleep 0.2; done`,
  },
  read: async (run) =>
    (await run.exec("redis-1", "for n in 1 2 3; do redis-cli -e -h redis-$n --scan; done")).split("\n"),
  mayLoseWrites: ["lost disk"],
  async expectMembers(run, count) {
    const nodes = (await run.exec("redis-1", "redis-cli cluster nodes")).trim().split("\n");
    const live = nodes.filter((line) => !line.includes("fail"));
    expect(live).toHaveLength(2 * count);
    expect(live.filter((line) => line.includes("master"))).toEqual(
      Array(3).fill(expect.stringContaining(":6379@")),
    );
    expect(nodes.join()).not.toContain("noaddr");
    // The queue has no replica, so it cannot survive the lost disk.
    if (!run.hasLostDisk)
      expect(await run.exec("redis-1", "redis-cli -h queue lrange jobs 0 -1")).toBe("first\n");
  },
});
