// The release step that has failed for a service's newest version: its output, and the way back to that version's text.
import { EditLink } from "../editor/links.tsx";
import { formatTimestamp } from "../format.ts";
import { OutputTail } from "./last-failure.tsx";
import { TaskLink } from "./task-link.tsx";
import { useWorkloadTasks } from "./workload-tasks.ts";

export function FailedRelease({ id }: { readonly id: string }) {
  const release = useWorkloadTasks(id).data?.failedRelease;
  if (release === undefined) return null;
  const { version, reason, task } = release;
  return (
    <article className="last-failure ongoing" aria-label="Failed deployment">
      <header>
        <h2>The deployment failed, and replaced nothing</h2>
        <EditLink kind="services" id={id} version={version} />
      </header>
      <p>
        <strong>{reason}</strong>
      </p>
      {task !== null && (
        <>
          <p className="muted">
            Task <TaskLink task={task} /> on {task.agentName ?? task.host}
            {task.endedAt !== null && `, ended at ${formatTimestamp(task.endedAt)}`}
          </p>
          <OutputTail task={task} stream={null} />
        </>
      )}
    </article>
  );
}
