// Kills the agent with SIGKILL at various points in a task's lifecycle. No task may be lost or duplicated, and nothing
// may leak.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hasEnded } from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, startTestCluster } from "../../support/cluster.ts";
import { cgroupDirs, leftovers } from "../../support/leftovers.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { readInAllRuns } from "../../support/sandboxes.ts";

/** Delays from the launch to the kill, in milliseconds. */
const DELAYS_MS = [0, 40, 110, 200, 320];

test.each(["process", "containerd"] as const)(
  "recovers from SIGKILL at any point with the %s runtime",
  async (kind) => {
    const directory = await mkdtemp(join(tmpdir(), "tepui-kills-"));
    const runtime = await chooseRuntime(kind, directory);
    const cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags: runtime.agentFlags });
    await cluster.ready();
    const scheduler = new ManualScheduler(cluster, { name: `kills ${kind}` });
    await scheduler.start();
    const agent = assertDefined(cluster.agents[0], "the cluster has an agent");
    const image = runtime.image === null ? {} : { image: runtime.image };

    for (const delayMs of DELAYS_MS) {
      const command = `echo ran >> runs; sleep 0.05; exit ${delayMs % 100}`;
      await scheduler.launch({ id: `t${delayMs}`, cpus: 0.1, mem: 32, command, ...image });
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      await agent.stop("SIGKILL");
      agent.start();
      await cluster.ready();
    }

    for (const delayMs of DELAYS_MS) {
      const id = `t${delayMs}`;
      const end = await eventually(`${id} to terminate`, () => scheduler.statuses.get(id)?.find(hasEnded));
      const runs = (await readInAllRuns(cluster, id, "runs")).join("");
      expect([id, end.state, end.message, runs]).toEqual([id, ...outcome(delayMs % 100)]);
    }
    const address = runtime.agentFlags[3] ?? null;
    const dir = join(cluster.dataDirectory, agent.name);
    let left: readonly string[] = [];
    await eventually(
      "cleanup to finish",
      async () => {
        left = await leftovers(dir, address);
        return left.length === 0;
      },
      undefined,
      () => left.join("\n"),
    );
    await scheduler.stop();
    await cluster.destroy();
    // The agent has unregistered.
    expect(await cgroupDirs(join(dir, "runtime", kind))).toEqual([]);
    await runtime.close();
    await rm(directory, { recursive: true, force: true });
  },
);

function outcome(code: number): readonly string[] {
  return [code === 0 ? "TASK_FINISHED" : "TASK_FAILED", `Command exited with status ${code}`, "ran\n"];
}
