// A task's short name, which links to its page while the masters retain the task.
import { Link } from "../components/link.tsx";
import { shortTaskId } from "../task/task-state.tsx";
import type { WorkloadTask } from "./workload-tasks.ts";

export function TaskLink({ task: { id, frameworkId, isRetained } }: { readonly task: WorkloadTask }) {
  if (!isRetained) return shortTaskId(id);
  return (
    <Link page={`tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(id)}`}>{shortTaskId(id)}</Link>
  );
}
