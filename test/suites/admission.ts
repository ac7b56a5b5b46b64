import { cpus } from "node:os";
import { relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { lockAny } from "../support/locks.ts";
import { ROOT, recordedDurations } from "./recorded-durations.ts";
import { CONCURRENT_FILES, runsKubernetes } from "./workers.ts";

/** So many files run however busy the machine is. */
const SLOTS = Math.max(1, CONCURRENT_FILES - 1);
const IDLE_CORES_MIN = 0.4;
const IDLE_WINDOW_MS = 4_000;
/** A few idle seconds say nothing about a longer file, and three such files together time out. */
const WITHOUT_SLOT_SECONDS_MAX = 220;

/** A slot is a lock, which the file holds until its process exits. */
function slots(kind: string): readonly string[] {
  return Array.from({ length: SLOTS }, (_, slot) => `${process.ppid}-${kind}-${slot}`);
}

async function hasIdleCpu(): Promise<boolean> {
  // In CI, the static checks run at the lowest priority, and give way to a test.
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0);
  const before = idleMs();
  await sleep(IDLE_WINDOW_MS);
  return idleMs() - before >= IDLE_CORES_MIN * IDLE_WINDOW_MS;
}

const path = expect.getState().testPath ?? "";
// These clusters run one of everything, which leaves no room for a second Kubernetes.
if (path.includes("/test/system/continuity/")) for (const each of slots("kubernetes")) await lockAny([each]);
else if (runsKubernetes(path)) await lockAny(slots("kubernetes"));
// A file that starts without a slot still takes the next free one, so that its successor needs idle CPU time again.
const slot = lockAny(slots("any"));
if ((recordedDurations()[relative(ROOT, path)] ?? 0) > WITHOUT_SLOT_SECONDS_MAX) await slot;
else while (!(await Promise.race([slot, hasIdleCpu()])));
