// The last task failure of a service or job, with the end of the task's stderr.
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "../components/link.tsx";
import { formatDateTime, formatNumber, formatState, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { LineText } from "../task/file-view.tsx";
import { extraMessage } from "../task/task-state.tsx";
import { outputQuery } from "./read-output.ts";
import { TaskLink } from "./task-link.tsx";
import type { WorkloadTask } from "./workload-tasks.ts";
import "./logs.css";

const STDERR_LINES = 10;

interface LastFailureProps {
  readonly task: WorkloadTask;
  /** The diagnosis that this failure explains; null if the workload has recovered. */
  readonly cause: { readonly label: string; readonly nextAttemptAt?: number | null } | null;
  readonly restarts: number | null;
  /** Whether the logs open with the failed tasks alone, because most tasks of a job succeed. */
  readonly startsWithFailed: boolean;
}

export function LastFailure({ task, cause, restarts, startsWithFailed }: LastFailureProps) {
  const { page } = useUiLocation();
  const { termination, state, endedAt, agentId, host, agentName } = task;
  const message = termination && extraMessage(termination);
  return (
    <article className={cause === null ? "last-failure" : "last-failure ongoing"} aria-label="Last failure">
      <header>
        <h2>{cause?.label ?? "Last failure"}</h2>
        <Link page={page} query={{ show: "logs", ...(startsWithFailed && { failed: "true" }) }}>
          View all logs
        </Link>
      </header>
      <dl>
        <Fact name="Reason">
          <strong>{termination?.reason ?? formatState(state)}</strong>
        </Fact>
        {restarts !== null && <Fact name="Restarts">{formatNumber(restarts)}</Fact>}
        <TimeFact name="Failed at" time={endedAt} />
        <Fact name="Task">
          <TaskLink task={task} />
        </Fact>
        <Fact name="Agent">
          <Link page={`agents/${encodeURIComponent(agentId)}`}>{agentName ?? host ?? agentId}</Link>
        </Fact>
        <TimeFact name="Next attempt" time={cause?.nextAttemptAt ?? null} />
      </dl>
      {message && <p className="termination-message">{message}</p>}
      {!isRecording() && <StderrTail task={task} />}
    </article>
  );
}

function Fact({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function TimeFact({ name, time }: { readonly name: string; readonly time: number | null }) {
  if (time === null) return null;
  return (
    <Fact name={name}>
      <time title={formatDateTime(time)}>{formatTimestamp(time)}</time>
    </Fact>
  );
}

function StderrTail({ task }: { readonly task: WorkloadTask }) {
  const { data, error } = useQuery({
    ...outputQuery(task, { stream: "stderr", tail: STDERR_LINES, until: null }, false),
    // Keeps the page from jumping at each crash.
    placeholderData: (previous) => previous,
  });
  if (error !== null) return <p className="muted">stderr is unavailable: {error.message}</p>;
  if (data === undefined) return <p className="muted">Loading stderr…</p>;
  const lines = data.output.lines.slice(-STDERR_LINES);
  if (lines.length === 0) return <p className="muted">The task wrote nothing to stderr.</p>;
  return (
    <figure>
      <figcaption>Last lines of stderr</figcaption>
      <div className="stderr-tail">
        {lines.map(({ offset, text }) => (
          <div key={offset} className="line">
            <LineText text={text} term={null} />
          </div>
        ))}
      </div>
    </figure>
  );
}
