// The settings of a namespace's cgroup, and which limit an OOM kill is attributed to.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CONTROLLERS } from "../../../../src/agents/runtimes/cgroups/mounts.ts";
import {
  namespaceDir,
  namespaceSettings,
} from "../../../../src/agents/runtimes/cgroups/namespace-cgroups.ts";
import { outOfMemoryIn } from "../../../../src/agents/runtimes/cgroups/oom-cause.ts";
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

const AGENT = "/tepui/0123456789ab";
const CONTAINER = join(namespaceDir(AGENT, "shop"), "a");

function cgroupWith(own: object, ofNamespace: object): string {
  const mount = mkdtempSync(join(tmpdir(), "tepui-cgroup-"));
  onTestFinished(() => rmSync(mount, { recursive: true }));
  const dir = join(mount, CONTAINER);
  mkdirSync(dir, { recursive: true });
  for (const [name, text] of Object.entries(own)) writeFileSync(join(dir, name), text);
  for (const [name, text] of Object.entries(ofNamespace)) writeFileSync(join(dirname(dir), name), text);
  return dir;
}

test.each([
  ["v1, below its own limit", v1(32), v1(64), "namespace"],
  ["v1, at its own limit", v1(64), v1(64), true],
  ["v1, below both limits", v1(32), v1(32), "machine"],
  ["v2, below its own limit", v2(0), v2(1), "namespace"],
  ["v2, at its own limit", v2(1), v2(1), true],
  ["v2, below both limits", v2(0), v2(0), "machine"],
  ["without a kill", { "memory.events": "oom_kill 0\n" }, v2(1), false],
])("the cause of a container's OOM kill: %s", (_name, own, ofNamespace, cause) => {
  expect(outOfMemoryIn([cgroupWith(own, ofNamespace)], [])).toBe(cause);
});

test.each([
  ["global_oom", "machine"],
  ["oom_memcg=/tepui", "machine"],
  [`oom_memcg=${dirname(CONTAINER)}`, "namespace"],
  [`oom_memcg=${CONTAINER}`, true],
])("the kernel's log overrides a peak that the page cache caused: %s", (context, cause) => {
  const record = (exhausted: string, victim: string) =>
    `6,1,1,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=/,mems_allowed=0,${exhausted},task_memcg=${victim},task=dd`;
  const log = [record(context, CONTAINER), record(`oom_memcg=${CONTAINER}b`, `${CONTAINER}b`)];
  expect(outOfMemoryIn([cgroupWith(v1(64), v1(64))], log)).toBe(cause);
});
