// The memory limit of all pods, with plain files in place of a cgroup's.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  PODS_HEADROOM_MB,
  PODS_LIMIT_RETRY_MS,
} from "../../../../../src/frameworks/kubernetes/node/limits.ts";
import { PodsMemory } from "../../../../../src/frameworks/kubernetes/node/pods-memory.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";
import { temporaryDir } from "../executors/support.ts";

const MB = 1024 * 1024;

test.each([
  [1, "memory.limit_in_bytes", ["total_rss", "total_shmem", "total_cache"]],
  [2, "memory.max", ["anon", "shmem", "file"]],
] as const)(
  "on cgroup v%d, the limit shrinks only after a pod's memory volume is gone",
  async (version, file, keys) => {
    const [memoryDirectory, clock] = [temporaryDir(), new VirtualClock()];
    const use = (...megabytes: readonly number[]) =>
      writeFileSync(
        join(memoryDirectory, "memory.stat"),
        megabytes.map((mb, at) => `${keys[at]} ${mb * MB}\n`).join(""),
      );
    const limitMb = () => Number(readFileSync(join(memoryDirectory, file), "utf8")) / MB - PODS_HEADROOM_MB;
    const memory = new PodsMemory({ version, memoryDirectory }, clock, silentLogger);
    memory.add("neighbor", 64);
    memory.add("hog", 512);
    expect(limitMb()).toBe(576);

    use(60, 500, 500);
    memory.remove("hog");
    await clock.advance(PODS_LIMIT_RETRY_MS);
    expect(limitMb()).toBe(576);

    use(60, 0, 500);
    await clock.advance(PODS_LIMIT_RETRY_MS);
    expect(limitMb()).toBe(64);
  },
);
