// Named volumes through the SDK, with real masters and agents in the simulator.
import { expect, test } from "vitest";
import { resolvePlatform } from "../../../src/frameworks/sdk/default-platform.ts";
import { Framework, runTasks, Volumes } from "../../../src/frameworks/sdk/index.ts";
import type { Platform } from "../../../src/frameworks/sdk/platform.ts";
import { simulate } from "../../../src/testkit/index.ts";

test("runTasks launches every task on the agent of its volume, also after that agent has lost power", async () => {
  await simulate({ seed: 1, agents: 4 }, async (cluster) => {
    const framework = new Framework({ ...cluster.connection(), name: "batch" });
    const volumes = new Volumes(cluster.connection());
    const hosts = new Set<string>();
    const run = async (ids: readonly string[]): Promise<void> => {
      const namedVolumes = [{ name: "cache", containerPath: "cache" }];
      const requests = ids.map((id) => ({ id, cpus: 0.1, mem: 32, command: "sleep 1", namedVolumes }));
      const onLaunch = (_: string, { hostname }: { hostname: string }) => void hosts.add(hostname);
      const outcomes = await runTasks(framework, requests, { onLaunch, attemptsMax: 1 });
      expect(outcomes.map(({ status }) => status.state)).toEqual(ids.map(() => "TASK_FINISHED"));
    };
    await framework.start();
    await run(["a", "b", "c", "d"]);
    const [host = ""] = hosts;
    await cluster.run("5 minutes", { faults: [{ fault: "agent lost", on: host, at: 0, for: "3 minutes" }] });
    await run(["e", "f"]);
    expect([...hosts]).toEqual([host]);
    expect((await volumes.list()).volumes).toMatchObject([
      { name: "cache", hostname: host, status: "available", users: [] },
    ]);
    await volumes.remove("cache");
    expect(await volumes.create("cache", { size: " 1 GiB", agent: "A3" })).toMatchObject({
      sizeMb: 1_024,
      hostname: "a3",
    });
    await expect(volumes.create("../cache")).rejects.toThrow("Invalid volume name");
  });
});

test.each(["listed", "unlisted"])(
  "a lost deletion of a %s volume spares one that got the name before the retry",
  async (kind) => {
    await simulate({ seed: 1, agents: 1 }, async (cluster) => {
      const connection = cluster.connection();
      const other = new Volumes(connection);
      let isLost = true;
      const connect: Platform["connect"] = (trust) => {
        const transport = resolvePlatform(connection.platform).connect(trust);
        return {
          close: () => transport.close(),
          async request(request) {
            const response = await transport.request(request);
            if (request.method !== "DELETE" || response.status === 307 || !isLost) return response;
            isLost = false;
            response.close();
            await other.create("data", { size: 200 });
            throw new Error("connection reset");
          },
        };
      };
      const volumes = new Volumes({ ...connection, platform: { ...connection.platform, connect } });
      await cluster.run("10 seconds");
      await volumes.create("logs");
      if (kind === "listed") await volumes.create("data", { size: 100 });
      await expect(volumes.remove("data")).rejects.toMatchObject(
        kind === "listed" ? { status: 404 } : { message: expect.stringContaining("still exists") },
      );
      await volumes.remove("logs");
      expect((await volumes.list()).volumes).toMatchObject([{ name: "data", sizeMb: 200 }]);
    });
  },
);
