// Keeps the peak memory of each pod. The kernel measures it, but the kubelet may remove the pod's cgroup before the API
// server shows that the pod has ended, so the executor reads the counter periodically.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { PlatformClock, PlatformTimer } from "../../sdk/index.ts";
import { type NodeCgroup, podCgroups } from "./cgroups.ts";
import { PEAK_MEMORY_POLL_MS } from "./limits.ts";

const FILES = { 1: "memory.max_usage_in_bytes", 2: "memory.peak" } as const;

type MemoryCgroup = Pick<NodeCgroup, "version" | "memoryDirectory">;

interface Counter {
  readonly candidates: readonly string[];
  file?: string | undefined;
  bytes: number;
}

export class PeakMemory {
  readonly #cgroup: MemoryCgroup;
  readonly #clock: PlatformClock;
  /** By task id. */
  readonly #counters = new Map<string, Counter>();
  #timer: PlatformTimer | undefined;

  constructor(cgroup: MemoryCgroup, clock: PlatformClock) {
    this.#cgroup = cgroup;
    this.#clock = clock;
  }

  add(taskId: string, podUid: string): void {
    const { version, memoryDirectory } = this.#cgroup;
    if (this.#counters.size === 0)
      this.#timer = repeat(this.#clock, PEAK_MEMORY_POLL_MS, async () => this.#counters.forEach(update));
    const candidates = podCgroups(memoryDirectory, podUid).map((each) => join(each, FILES[version]));
    this.#counters.set(taskId, { candidates, bytes: 0 });
  }

  /** Returns the peak, if the kernel has measured one. */
  remove(taskId: string): { readonly peakMemoryBytes?: number } {
    const counter = this.#counters.get(taskId);
    if (counter === undefined) return {};
    this.#counters.delete(taskId);
    if (this.#counters.size === 0) this.#timer?.cancel();
    update(counter);
    return counter.bytes > 0 ? { peakMemoryBytes: counter.bytes } : {};
  }
}

function update(counter: Counter): void {
  counter.file ??= counter.candidates.find(existsSync);
  if (counter.file === undefined) return;
  try {
    counter.bytes = Math.max(counter.bytes, Number(readFileSync(counter.file, "utf8")));
  } catch {
    // The kubelet has removed the cgroup.
    counter.file = undefined;
  }
}
