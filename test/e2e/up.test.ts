// Tests `tepui up`, the main job of `npm start`, with plain processes.
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { eventually, freePorts } from "../support/cluster.ts";
import { processesOf } from "../support/processes.ts";
import { startTepui, tepui } from "../support/tepui.ts";

const dir = mkdtempSync(join(tmpdir(), "tepui-up-"));
afterAll(() => rm(dir, { recursive: true, force: true }));

test("--once runs the example across a leader failover and exits with 0", async () => {
  const port = await freePorts();
  const args = [
    "up",
    "--once",
    "--runtime",
    "process",
    "--port",
    String(port),
    "--data-dir",
    join(dir, "once"),
  ];
  const { code, stdout, stderr } = await tepui(args);
  expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: "" });
  for (const offset of [0, 10, 20, 1, 11]) expect(stdout).toContain(`http://127.0.0.1:${port + offset}`);
  expect(stdout).toMatch(/\[█{40}\] 40\/40/);
  const [, pi = "", off = ""] = /π ≈ ([\d.]+), off by ([\d.]+)/.exec(stdout) ?? [];
  expect(Math.abs(Number(pi) - Math.PI)).toBeCloseTo(Number(off), 5);
  expect(Number(off)).toBeLessThan(0.01);
  const [, first = "0", second = "0"] = /tasks by agent: \S+ (\d+), \S+ (\d+)\./.exec(stdout) ?? [];
  expect(Number(first) + Number(second)).toBe(40);
  expect(Math.min(Number(first), Number(second))).toBeGreaterThan(0);
  for (const note of [
    /elected in term/,
    /framework \S+ subscribed, at/,
    /first offers: /,
    /first launch: pi-\d+ on/,
    /killed with SIGKILL/,
    /subscribed again, at/,
    /new leader \S+ elected in term/,
    /all 40 tasks finished/,
    /New leader \d+ ms after the kill, offers \d+ ms after it/,
    /The log holds [\d,]+ events in [\d,]+ entries/,
  ]) {
    expect(stdout).toMatch(note);
  }
  expect(await processesOf(join(dir, "once"))).toEqual([]);
});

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
