// Reads only the CPU time and the memory of a container, for periodic sampling. With cgroups that takes three files, which
// are read synchronously: they are in memory, and the thread pool would cost several times as much.
import type { OpenMeter, UsageReading } from "../../usage/sampler.ts";
import { readText } from "./cgroups.ts";
import { workingSetBytes } from "./memory.ts";
import { parseCgroupMounts } from "./mounts.ts";
import { cgroupsIn, containerStatistics } from "./statistics.ts";

export function createUsageMeters(): OpenMeter {
  const mounts = parseCgroupMounts(readText("/proc/self/mountinfo"));
  const statistics = containerStatistics();
  return (id, pid) => {
    const cgroups = cgroupsIn(readText(`/proc/${pid}/cgroup`), mounts, id);
    return async () => {
      const reading = readCgroups(cgroups);
      if (reading !== null) return reading;
      const all = await statistics(id, pid);
      if (all === null) return null;
      const { cpus_user_time_secs = 0, cpus_system_time_secs = 0, mem_rss_bytes = 0 } = all;
      return {
        cpuSeconds: cpus_user_time_secs + cpus_system_time_secs,
        memBytes: all.mem_working_set_bytes ?? mem_rss_bytes,
      };
    };
  };
}

/** Memory is the working set. Returns null if the container lacks one of the controllers. */
function readCgroups(cgroups: ReadonlyMap<string, string>): UsageReading | null {
  const [unified, cpuacct, memory] = [cgroups.get(""), cgroups.get("cpuacct"), cgroups.get("memory")];
  const cpuSeconds =
    cpuacct === undefined
      ? readNumber(unified, "cpu.stat", /^usage_usec (\d+)/m) / 1e6
      : readNumber(cpuacct, "cpuacct.usage", /^(\d+)/) / 1e9;
  const dir = memory ?? unified;
  const memBytes = dir === undefined ? undefined : workingSetBytes(memory === undefined ? 2 : 1, dir);
  return memBytes === undefined || Number.isNaN(cpuSeconds) ? null : { cpuSeconds, memBytes };
}

function readNumber(directory: string | undefined, file: string, pattern: RegExp): number {
  return directory === undefined ? Number.NaN : Number(pattern.exec(readText(`${directory}/${file}`))?.[1]);
}
