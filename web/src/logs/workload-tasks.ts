// The current and previous tasks of a service or job at the selected point in time.
import { useView } from "../api/history.ts";
import { useUiLocation } from "../navigation.ts";
import type { Termination } from "../task/task-state.tsx";

export interface WorkloadTask {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly host: string | null;
  readonly agentName?: string;
  readonly state: string;
  readonly sandbox: string;
  readonly endedAt: number | null;
  readonly termination: Termination | null;
  /** Whether the task has a page. */
  readonly isRetained: boolean;
}

interface WorkloadTasks {
  readonly time: number;
  readonly total: number;
  readonly tasks: readonly WorkloadTask[];
  readonly lastFailure: WorkloadTask | null;
  readonly restarts: number | null;
}

/** @param id a job ID, or a service ID, which starts with a slash */
export function useWorkloadTasks(id: string, selection: Readonly<Record<string, string>> = {}) {
  const { at } = useUiLocation();
  const { data, error } = useView<WorkloadTasks>(`workload-tasks/${encodeURIComponent(id)}`, selection);
  return { data, error, until: at === "" || data === null ? null : Math.floor(timeOf(at) ?? data.time) };
}

/** Returns null for a log index. */
export function timeOf(at: string): number | null {
  if (/^\d+$/.test(at)) return at.length === 13 ? Number(at) : null;
  return Date.parse(at) || null;
}
