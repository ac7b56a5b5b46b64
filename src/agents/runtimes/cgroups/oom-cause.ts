// Finds the limit at which the kernel killed a process of a container. The kernel's log names it. That log is rate-limited
// and usually needs root, so the cgroups' counters are the fallback; they show only that a limit was reached at some time.
import { closeSync, constants, existsSync, openSync, readSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasCode } from "../../../kernel/errors.ts";
import type { OutOfMemory } from "../../runtime.ts";
import { KERNEL_LOG_RECORDS_MAX, OWN_MEMORY_LIMIT_MARGIN_BYTES } from "../limits.ts";
import { outOfMemoryKills, readText } from "./cgroups.ts";
import { isNamespaceDir } from "./namespace-cgroups.ts";
import { TEPUI_CGROUP } from "./placement.ts";

/** A read of /dev/kmsg fails if the record does not fit. */
const RECORD_BYTES = 8_192;
/** See mem_cgroup_print_oom_context in the kernel's mm/memcontrol.c. */
const OOM_RECORD = /;oom-kill:.*?,(?:oom_memcg=([^,]*)|global_oom),task_memcg=([^,]*)/;
/** Matches the cgroup of a container, a pod or a namespace, but not an agent's parent cgroup. */
const BELOW_AGENT = new RegExp(`/${TEPUI_CGROUP}/(?![0-9a-f]{12}$).`);

/** @param dirs a container's cgroups */
export function outOfMemoryIn(
  dirs: readonly string[],
  readLog: () => readonly string[] = readOomRecords,
): OutOfMemory {
  const dir = dirs.find((each) => outOfMemoryKills([each]) > 0);
  if (dir === undefined) return false;
  const exhausted = exhaustedInLog(dir, readLog()) ?? exhaustedByCounters(dir);
  if (isNamespaceDir(exhausted)) return "namespace";
  return BELOW_AGENT.test(exhausted) ? true : "machine";
}

/** The cgroup that ran out of memory at the container's last kill. The log's paths do not start at the mount point. */
function exhaustedInLog(dir: string, records: readonly string[]): string | undefined {
  const path = `${dir.slice(dir.lastIndexOf(`/${TEPUI_CGROUP}/`))}/`;
  const kill = records
    .map((record) => OOM_RECORD.exec(record))
    .findLast((match) => `${match?.[2]}/`.includes(path));
  return kill ? (kill[1] ?? "/") : undefined;
}

function exhaustedByCounters(dir: string): string {
  return !BELOW_AGENT.test(dir) || hasReachedLimit(dir) ? dir : exhaustedByCounters(dirname(dir));
}

/** cgroup v1 does not count the OOM events of one cgroup, so its peak usage decides. */
function hasReachedLimit(dir: string): boolean {
  const read = (file: string) => readText(join(dir, file));
  const limit = read("memory.limit_in_bytes");
  if (limit !== "")
    return Number(read("memory.max_usage_in_bytes")) + OWN_MEMORY_LIMIT_MARGIN_BYTES >= Number(limit);
  // Before Linux 5.2, memory.events has the local events.
  return /^oom [1-9]/m.test(
    read(existsSync(join(dir, "memory.events.local")) ? "memory.events.local" : "memory.events"),
  );
}

function readOomRecords(): readonly string[] {
  const records: string[] = [];
  const buffer = Buffer.alloc(RECORD_BYTES);
  let file: number | undefined;
  for (let count = 0; count < KERNEL_LOG_RECORDS_MAX; count++) {
    try {
      file ??= openSync("/dev/kmsg", constants.O_RDONLY | constants.O_NONBLOCK);
      const record = buffer.toString("latin1", 0, readSync(file, buffer));
      if (record === "") break;
      if (record.includes(";oom-kill:")) records.push(record);
    } catch (error) {
      // EPIPE means that a record was overwritten, and EAGAIN is the end of the log.
      if (!hasCode(error, "EPIPE")) break;
    }
  }
  if (file !== undefined) closeSync(file);
  return records;
}
