// `/system/stats.json` of masters and agents.
import { machineLoad } from "./machine.ts";

export function systemStats(): Readonly<Record<string, number>> {
  const { cpus, load, memFreeBytes, memTotalBytes } = machineLoad();
  const [one = 0, five = 0, fifteen = 0] = load;
  return {
    avg_load_15min: fifteen,
    avg_load_1min: one,
    avg_load_5min: five,
    cpus_total: cpus,
    mem_free_bytes: memFreeBytes,
    mem_total_bytes: memTotalBytes,
  };
}
