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
import type { Stream } from "./task-output.ts";
import type { WorkloadTask } from "./workload-tasks.ts";
import "./logs.css";

const LINES_SHOWN = 10;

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
      <OutputTail task={task} stream="stderr" />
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

/** @param stream null for both */
export function OutputTail({
  task,
  stream,
}: {
  readonly task: WorkloadTask;
  readonly stream: Stream | null;
}) {
  const name = stream ?? "its output";
  const { data, error } = useQuery({
    ...outputQuery(task, { stream, tail: LINES_SHOWN, until: null }, false),
    // Keeps the page from jumping at each crash.
    placeholderData: (previous) => previous,
    enabled: !isRecording(),
  });
  if (isRecording()) return null;
  if (error !== null)
    return (
      <p className="muted">
        Cannot read {name}: {error.message}
      </p>
    );
  if (data === undefined) return <p className="muted">Loading {name}…</p>;
  const lines = data.output.lines.toSorted((a, b) => a.time - b.time).slice(-LINES_SHOWN);
  if (lines.length === 0) return <p className="muted">The task wrote nothing{stream && ` to ${stream}`}.</p>;
  return (
    <figure>
      <figcaption>Last lines of {name}</figcaption>
      <div className="stderr-tail">
        {lines.map(({ stream: from, offset, text }) => (
          <div key={`${from} ${offset}`} className="line">
            <LineText text={text} term={null} />
          </div>
        ))}
      </div>
    </figure>
  );
}
