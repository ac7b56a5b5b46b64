// The settings of a namespace's cgroup, and which limit an OOM kill is attributed to.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CONTROLLERS } from "../../../../src/agents/runtimes/cgroups/mounts.ts";
import {
  namespaceDir,
  namespaceSettings,
  outOfMemoryIn,
} from "../../../../src/agents/runtimes/cgroups/namespace-cgroups.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";

const MB = 1024 * 1024;
const containers = new Map([
  [asId<ContainerId>("a"), { cpuMillis: 500, cpuHard: false, memoryBytes: 100 * MB }],
  [
    asId<ContainerId>("b"),
    { cpuMillis: 2_000, cpuHard: false, memoryBytes: 4_096 * MB, softMemoryBytes: 20 * MB },
  ],
]);

function settings(version: 1 | 2, burstBytes?: number, processes?: number) {
  const group = { name: "shop", containers, burstBytes, processes };
  const all = namespaceSettings({ version, mount: "/", controllers: CONTROLLERS }, group);
  return Object.fromEntries(all.map(({ file, value }) => [file, value]));
}

test("the cgroup has the requests plus the burst, and the sum of the CPU weights", () => {
  const bytes = `${128 * MB}`;
  expect(settings(1, 8 * MB, 40)).toEqual({
    "cpu.shares": "2560",
    "memory.limit_in_bytes": bytes,
    "memory.memsw.limit_in_bytes": bytes,
    "pids.max": "40",
  });
  expect(settings(2, 8 * MB, 40)).toEqual({ "cpu.weight": "250", "memory.max": bytes, "pids.max": "40" });
  expect(settings(2)).toMatchObject({ "memory.max": "max", "pids.max": "max" });
});

const v1 = (peakMb: number) => ({
  "memory.oom_control": "oom_kill 1\n",
  "memory.limit_in_bytes": `${64 * MB}\n`,
  "memory.max_usage_in_bytes": `${peakMb * MB}\n`,
});
const v2 = (events: number) => ({
  "memory.events": "oom_kill 1\n",
  "memory.events.local": `oom ${events}\n`,
});

test.each([
  ["v1, below its own limit", v1(32), "namespace"],
  ["v1, at its own limit", v1(64), true],
  ["v2, below its own limit", v2(0), "namespace"],
  ["v2, at its own limit", v2(1), true],
  ["without a kill", { "memory.events": "oom_kill 0\n" }, false],
])("the cause of a container's OOM kill: %s", async (_name, files, cause) => {
  const parent = mkdtempSync(join(tmpdir(), "tepui-cgroup-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const dir = join(namespaceDir(parent, "shop"), "a");
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dirname(dir), "memory.stat"), "");
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  expect(outOfMemoryIn([dir])).toBe(cause);
});
