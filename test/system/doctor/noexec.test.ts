// A running agent whose work directory is mounted noexec.
// Guards: nothing.
import { expect, onTestFinished, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import { doctor } from "./report.ts";

test("doctor and kubernetes create name the mount, and doctor leaves the agent's task running", async () => {
  const cluster = await startSetupCluster({
    masters: 1,
    agents: 1,
    resources: "cpus:4;mem:4096;disk:1024",
    async prepare(site) {
      const host = assertDefined(site.servers[0], "a server");
      const dir = workDirectory(site, host);
      await host.run(`mkdir -p ${dir}; mount -t tmpfs -o noexec,mode=755 tmpfs ${dir}`);
    },
  });
  onTestFinished(() => cluster.destroy());
  const host = assertDefined(cluster.servers[0], "a server");
  const run = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
  const findTask = () => host.run("pgrep -x -f 'sleep 86402'");
  await run("tepui job run wait -d --image busybox -- sleep 86402");
  await expect.poll(findTask, { timeout: 60_000, interval: 500 }).toMatch(/\d/);
  const pid = await findTask();

  const { findings } = await doctor(host, "tepui doctor host");
  expect(findings.filter(({ check }) => check === "launch")).toMatchObject([
    { status: "failure", message: expect.stringContaining("mounted noexec") },
    { status: "ok" },
  ]);
  expect(await run("tepui kubernetes create dev --timeout 20 2>&1; true")).toContain("change its work-dir");
  expect(await findTask()).toBe(pid);
}, 240_000);
