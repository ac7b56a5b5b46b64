// A task's name, and its state with its health or the reason for its termination.

import { jobName } from "../../../src/kernel/built-in/task-ids.ts";
import type { RowOf } from "../api/views.ts";
import { StateLabel } from "../components/status.tsx";

type Termination = NonNullable<TaskOutcome["termination"]>;

type TaskOutcome = Pick<RowOf<"tasks">, "state" | "isUnhealthy" | "termination" | "owner">;

export function TaskState({ task: { state, isUnhealthy, termination } }: { readonly task: TaskOutcome }) {
  return (
    <>
      <StateLabel name={isUnhealthy ? "unhealthy" : state} />
      {termination?.reason && state !== "TASK_FINISHED" && (
        <span className="muted" title={termination.message}>
          {` (${termination.reason})`}
        </span>
      )}
    </>
  );
}

/** Returns the status message, or "" if it only repeats the exit code. */
export function extraMessage({ message, cause }: Termination): string {
  return cause === "exited" ? "" : message;
}

/** Shortens `web.instance-UUID._app.3` to `1a2b3c4d.3`, and `report_RUN.0.1` to the end of the run's ID and `.0.1`. */
export function shortTaskId(id: string): string {
  const [, instance, container, launch] = /\.instance-(\w{8})[^.]*\.(.+)\.(\d+)$/.exec(id) ?? [];
  if (instance === undefined) return id.replace(/^.*_\d{14}/, "");
  return container === "_app" ? `${instance}.${launch}` : `${instance}.${container}.${launch}`;
}

/** The name of a task in lists and headings, such as "shop/web 1a2b3c4d.3". */
export function taskName({
  id,
  title = id,
  owner,
}: Pick<TaskOutcome, "owner"> & { readonly id: string; readonly title?: string }): string {
  if (owner === null || title !== id) return title;
  return `${owner.startsWith("/") ? owner.slice(1) : jobName(owner)} ${shortTaskId(id)}`;
}
