// Tests that `tepui up` leaves no process behind when it is interrupted or killed.
// Guards: nothing.
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { eventually, freePorts } from "../../support/cluster.ts";
import { processesOf } from "../../support/processes.ts";
import { startTepui } from "../../support/tepui.ts";

const dir = mkdtempSync(join(tmpdir(), "tepui-up-"));
afterAll(() => rm(dir, { recursive: true, force: true }));

test.each(["while the job runs", "when the job is done"])(
  "Ctrl-C %s stops every process and leaves no task",
  async (when) => {
    const during = when === "while the job runs";
    const directory = join(dir, during ? "during" : "after");
    const port = await freePorts();
    const example = during ? "pi" : "none";
    const args = ["--masters", "3", "--agents", "2", "--runtime", "process", "--example", example];
    const up = startTepui(["up", ...args, "--port", String(port), "--data-dir", directory]);
    if (during) await eventually("some tasks to be done", () => /\d+\/40/.test(up.stdout()));
    else await eventually("the cluster to be up", () => up.stdout().includes("The cluster is running"));
    const before = await processesOf(directory);
    up.child.kill("SIGINT");
    const { code, stdout } = await up.ended;
    expect(before.length).toBeGreaterThanOrEqual(6);
    expect(stdout).toContain("Stopped. No tasks are left running.");
    expect(await processesOf(directory)).toEqual([]);
    expect(code).toBe(during ? 130 : 0);
  },
);

test("all processes and tasks exit when `tepui up` is killed", async () => {
  const directory = join(dir, "orphaned");
  const args = ["--masters", "1", "--agents", "1", "--runtime", "process", "--example", "pi"];
  const up = startTepui(["up", ...args, "--port", String(await freePorts()), "--data-dir", directory]);
  await eventually("some tasks to finish", () => /\d+\/40/.test(up.stdout()));
  up.child.kill("SIGKILL");
  await eventually("all processes to exit", async () => (await processesOf(directory)).length === 0);
});
