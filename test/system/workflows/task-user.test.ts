// The user that a task runs as. test/system/runtimes covers switching to another user, which needs root.
// Guards: access.
import { readFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { startTestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { sandboxFile } from "../../support/sandboxes.ts";

test("with --no-switch-user, a task runs as the agent's user instead of the requested one", async () => {
  const cluster = await startTestCluster({ masters: 1, agentFlags: ["--no-switch-user"] });
  onTestFinished(() => cluster.destroy());
  await cluster.ready();
  const scheduler = new ManualScheduler(cluster, { name: "task-user", user: "daemon" });
  await scheduler.start();
  onTestFinished(() => scheduler.stop());
  await scheduler.launch({ id: "whoami", cpus: 0.1, mem: 32, command: "id -u > uid" });
  await scheduler.until("whoami", "TASK_FINISHED");
  expect(await readFile(await sandboxFile(cluster, "whoami", "uid"), "utf8")).toBe(`${process.getuid?.()}\n`);
});
