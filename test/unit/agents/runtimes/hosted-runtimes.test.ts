// The labels of executors that host a runtime, the cleanup command's timeout, and shrinking on cgroup v2.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { unsupportedFeatures } from "../../../../src/agents/container-spec/unsupported.ts";
import { settingsFor } from "../../../../src/agents/runtimes/cgroups/settings.ts";
import { isSafeMemoryLimit } from "../../../../src/agents/runtimes/cgroups/shrinking.ts";
import {
  CLEANUP_TIMEOUT_MS,
  SHRINK_HEADROOM_BYTES,
  SHRINK_RETRY_MS,
} from "../../../../src/agents/runtimes/limits.ts";
import { Cleanups, saveCleanup } from "../../../../src/agents/runtimes/process/cleanup.ts";
import { ResizeQueue } from "../../../../src/agents/runtimes/process/resize-queue.ts";
import { findTools } from "../../../../src/agents/runtimes/process/tools.ts";
import type { ExecutorInfo } from "../../../../src/contract/types.ts";
import { checkTaskPolicy } from "../../../../src/contract/workload-policy/check-task.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const WAIT = { timeout: 20_000, interval: 5 };

function executorWith(key: string, value: string): ExecutorInfo {
  return { executor_id: { value: "e" }, command: { value: "run" }, labels: { labels: [{ key, value }] } };
}

function temporaryDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "tepui-hosted-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

test.each([
  ["TEPUI_DELEGATE_CGROUP", " TRUE\n", "yes"],
  ["TEPUI_SHRINK_LIMITS", "true", ""],
  ["TEPUI_PIDS_LIMIT", "4194304", "4194305"],
  ["TEPUI_PIDS_LIMIT", "Max", "0"],
  ["TEPUI_CLEANUP_COMMAND", "false", " "],
])("%s=%j needs a privileged namespace and no image, and %j is refused", (key, valid, invalid) => {
  const executor = executorWith(key, valid);
  const violation = (privileged: boolean) => {
    const policy = { ...DEFAULT_WORKLOAD_POLICY, plainProcesses: true, hostNetwork: true, privileged };
    return checkTaskPolicy({ name: "shop", policy }, { executor }, undefined, "nobody")?.message;
  };
  expect([violation(false), violation(true)]).toEqual([expect.stringContaining(key), undefined]);
  const container = { type: "DOCKER", docker: { image: "nginx" } } as const;
  const refusals = [executor, { ...executor, container }, executorWith(key, invalid)].map((each) =>
    unsupportedFeatures({ executor: each }, "containerd"),
  );
  expect(refusals).toEqual([[], [expect.stringContaining(key)], [expect.stringContaining(key)]]);
});

test("a cleanup is killed at its timeout, or by the restarted agent that runs it again", async () => {
  const [dir, clock] = [temporaryDir(), new VirtualClock()];
  const { setsid, env } = await findTools();
  const options = { setsid, env, oomScoreAdj: 0, environment: { WORD: "ran" } };
  await saveCleanup(dir, 'echo "$WORD"; sleep 100', dir, options);
  const output = () => readFileSync(join(dir, "stdout"), "utf8");
  // The restarted agent gets a copy of the state, because this one would remove the script.
  const first = new Cleanups(new VirtualClock(), silentLogger).run(dir, "boot");
  await vi.waitFor(
    () => expect([output(), existsSync(join(dir, "cleanup.pid"))]).toEqual(["ran\n", true]),
    WAIT,
  );
  const restarted = temporaryDir();
  await vi.waitFor(() => expect(readFileSync(join(dir, "cleanup.pid"), "utf8")).not.toBe(""), WAIT);
  for (const name of ["cleanup.sh", "cleanup.pid"])
    writeFileSync(join(restarted, name), readFileSync(join(dir, name)));

  const cleanups = new Cleanups(clock, silentLogger);
  const second = cleanups.run(restarted, "boot");
  await first;
  await vi.waitFor(() => expect(output()).toBe("ran\nran\n"), WAIT);
  await clock.advance(CLEANUP_TIMEOUT_MS);
  await second;
  await cleanups.run(restarted, "boot");
  expect(output()).toBe("ran\nran\n");
});

test("on cgroup v2 a limit shrinks only above the unreclaimable memory", () => {
  const dir = temporaryDir();
  const files = {
    "memory.max": "max",
    "memory.current": "900",
    "memory.stat": "inactive_file 300\nactive_file 100",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), `${text}\n`);
  const lowest = 500 + SHRINK_HEADROOM_BYTES;
  expect([lowest - 1, lowest, 0].map((bytes) => isSafeMemoryLimit(2, dir, bytes))).toEqual([
    false,
    true,
    true,
  ]);
  writeFileSync(join(dir, "memory.max"), "900\n");
  expect(isSafeMemoryLimit(2, dir, 901)).toBe(true);
});

test("an OOM kill does not end the whole of a cgroup that delegates", () => {
  const limits = { cpuMillis: 0, cpuHard: false, memoryBytes: 1, delegates: true } as const;
  const settings = settingsFor({ version: 2, mount: "/", controllers: ["memory"] }, limits);
  expect(settings.find(({ file }) => file === "memory.oom.group")?.value).toBe("0");
});

test("an incomplete resize is retried until a newer one replaces it", async () => {
  const clock = new VirtualClock();
  const queue = new ResizeQueue(clock);
  const attempts: string[] = [];
  const resize = (name: string, isComplete: boolean) =>
    queue.add(asId<ContainerId>("c"), async () => attempts.push(name) > 0 && isComplete);
  await resize("shrink", false);
  await clock.advance(2 * SHRINK_RETRY_MS);
  await resize("grow", true);
  await clock.advance(2 * SHRINK_RETRY_MS);
  expect(attempts).toEqual(["shrink", "shrink", "shrink", "grow"]);
});
