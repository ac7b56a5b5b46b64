import { useView } from "../api/history.ts";
import { useUiLocation } from "../navigation.ts";

export type { WorkloadTask } from "../../../src/history/views/workload-tasks.ts";

/** @param id a job ID, or a service ID, which starts with a slash */
export function useWorkloadTasks(id: string, selection: Readonly<Record<string, string>> = {}) {
  const { at } = useUiLocation();
  const { data, error } = useView(`workload-tasks/${encodeURIComponent(id)}`, selection);
  return { data, error, until: at === "" || data === null ? null : Math.floor(timeOf(at) ?? data.time) };
}

/** Returns null for a log index. */
export function timeOf(at: string): number | null {
  if (/^\d+$/.test(at)) return at.length === 13 ? Number(at) : null;
  return Date.parse(at) || null;
}
