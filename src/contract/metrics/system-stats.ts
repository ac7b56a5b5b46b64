// `/system/stats.json` of masters and agents.
import { machineLoad } from "./machine.ts";

export function systemStats(): Readonly<Record<string, number>> {
  const { cpus, load, memFreeBytes, memTotalBytes } = machineLoad();
  const [load1 = 0, load5 = 0, load15 = 0] = load;
  return {
    avg_load_15min: load15,
    avg_load_1min: load1,
    avg_load_5min: load5,
    cpus_total: cpus,
    mem_free_bytes: memFreeBytes,
    mem_total_bytes: memTotalBytes,
  };
}
