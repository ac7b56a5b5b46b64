// The task details page, with tabs for logs, files and a shell.

import { useState } from "react";
import { StopTask } from "../actions/task-actions.tsx";
import { useHistoryQuery, useView } from "../api/history.ts";
import { useIsOffered } from "../api/identity.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { Loading, StateLabel } from "../components/status.tsx";
import { formatDateTime, formatMemory, formatPeakMemory, formatResource } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { ObjectLink } from "../pool/links.tsx";
import { OBJECT_KINDS } from "../pool/object-kinds.ts";
import { RawEvents } from "../timeline/raw-events.tsx";
import { UsageChart } from "../usage/chart.tsx";
import { Files } from "./files.tsx";
import { Logs, PastLogs } from "./logs.tsx";
import { Shell } from "./shell.tsx";
import { type TaskLocation, useTaskLocation } from "./task-location.ts";
import { extraMessage, taskName } from "./task-state.tsx";
import "./task.css";

type Task = View<"tasks/{framework}/{task}">;

const TABS = [
  ["overview", "Overview"],
  ["logs", "Logs"],
  ["files", "Files"],
  ["terminal", "Terminal"],
  ["shell", "Shell"],
] as const;

/** The task of a Kubernetes pod has the container and sandbox of its node, so Stop would kill the whole node. */
const POD_TASK_ID = /^pod\.[0-9a-f-]{36}\.[0-9a-f]{8}$/;

export function TaskPage({ frameworkId, id }: { readonly frameworkId: string; readonly id: string }) {
  const { at } = useUiLocation();
  const path = `tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(id)}` as const;
  const { data, error } = useView(path);
  if (data === null) return <Loading error={error} />;
  return <TaskDetails key={data.id} task={data} at={at} />;
}

function TaskDetails({ task, at }: { readonly task: Task; readonly at: string }) {
  const { page, query } = useUiLocation();
  // The default tab does not change under the user when the task fails.
  const [hadFailed] = useState(task.termination?.isFailure === true);
  const tab =
    query.show ??
    (hadFailed && task.termination?.reason !== "launch failed" && task.history.length > 1
      ? "logs"
      : "overview");
  const { taskLocation, error } = useTaskLocation(task);
  const isPod = POD_TASK_ID.test(task.id);
  const hasAgentTabs = useIsOffered([["read", "task", task.id]]) && !isPod;
  const isRunning = at === "" && /RUNNING|STARTING|KILLING/.test(task.state);
  return (
    <section>
      <header className="task-header">
        <h1>
          {taskName(task)} <StateLabel name={task.isUnhealthy ? "unhealthy" : task.state} />
        </h1>
        {taskLocation !== null && !isPod && <StopTask {...task} {...taskLocation} isRunning={isRunning} />}
      </header>
      <Summary task={task} />
      {isPod && (
        <p className="muted">
          This task only holds the resources of a Kubernetes pod. Use kubectl to read its logs, open a shell
          or delete it.
        </p>
      )}
      <nav aria-label="Task" className="tabs">
        {TABS.filter(([name]) => name === "overview" || hasAgentTabs)
          .filter(([name]) => name !== "terminal" || taskLocation?.hasTerminal === true)
          .map(([name, title]) => (
            <Link key={name} page={page} query={{ show: name }} isCurrent={name === tab}>
              {title}
            </Link>
          ))}
      </nav>
      {tab === "overview" || !hasAgentTabs ? (
        <Overview task={task} at={at} />
      ) : (
        <AgentTab
          tab={tab}
          taskLocation={taskLocation}
          error={error}
          isRunning={isRunning}
          hasFailed={hadFailed}
          at={at}
          hasEnded={task.termination !== null}
        />
      )}
    </section>
  );
}

/** The task's workload, and why the task terminated. */
function Summary({ task }: { readonly task: Task }) {
  const { workloadKind: kind, workloadId: id, workload: name, namespace, termination } = task;
  const details = termination === null ? [] : [termination.reason, extraMessage(termination)].filter(Boolean);
  return (
    <>
      <p className="muted task-owner">
        Task of the {OBJECT_KINDS[kind].label} <ObjectLink to={{ kind, id, name }} />
        {namespace !== null && ` in the namespace ${namespace}`}
      </p>
      {details.length > 0 && (
        <p className={termination?.isFailure ? "notice task-termination" : "muted task-termination"}>
          <strong>{details[0]}</strong> {details[1]}
        </p>
      )}
    </>
  );
}

interface AgentTabProps {
  readonly tab: string;
  readonly taskLocation: TaskLocation | null;
  /** Why the task's location could not be loaded. */
  readonly error: string | null;
  readonly isRunning: boolean;
  readonly hasFailed: boolean;
  readonly hasEnded: boolean;
  readonly at: string;
}

/** The tabs that query the agent. Of a task's files, only its output has a history. */
function AgentTab({ tab, taskLocation, error, isRunning, hasFailed, hasEnded, at }: AgentTabProps) {
  const isPast = at !== "";
  if (taskLocation === null) return <p className="empty">{error ?? "Loading…"}</p>;
  if ((tab === "shell" || tab === "terminal") && !isRunning)
    return (
      <p className="empty">
        A {tab} is available only for a running task{isPast ? " in the live view" : ""}.
      </p>
    );
  const logs = { taskLocation, hasFailed, isLive: isRunning };
  if (tab === "logs") return isPast && !hasEnded ? <PastLogs {...logs} at={at} /> : <Logs {...logs} />;
  return (
    <>
      {isPast && <p className="muted">Files have no history. Showing their current contents.</p>}
      {tab === "files" && <Files taskLocation={taskLocation} isLive={isRunning} />}
      {tab === "shell" && <Shell key="shell" taskLocation={taskLocation} isAttach={false} />}
      {tab === "terminal" && <Shell key="terminal" taskLocation={taskLocation} isAttach />}
    </>
  );
}

interface OverviewProps {
  readonly task: Task;
  readonly at: string;
}

function Overview({ task, at }: OverviewProps) {
  return (
    <div className="cards">
      <article>
        <h2>Details</h2>
        <PropertyList
          items={[
            [
              "Framework",
              <Link key="framework" page={`frameworks/${encodeURIComponent(task.frameworkId)}`}>
                {task.framework}
              </Link>,
            ],
            [
              "Agent",
              <Link key="agent" page={`agents/${encodeURIComponent(task.agentId)}`}>
                {task.agent ?? task.agentId}
              </Link>,
            ],
            ["ID", <code key="id">{task.id}</code>],
            ["Role", task.role],
            ["Resources", `${formatResource("cpus", task.cpus)}, ${formatMemory(task.mem)}`],
            ...exitProperties(task),
          ]}
        />
      </article>
      <article>
        <h2>Status history</h2>
        <ol className="plain">
          <li>
            <time>{formatDateTime(task.launchedAt)}</time> launched
          </li>
          {task.history.map(({ state, at: when }) => (
            <li key={`${state} ${when}`}>
              <time>{formatDateTime(when)}</time> <StateLabel name={state} />
            </li>
          ))}
        </ol>
      </article>
      <UsageChart
        scope={{ agent: task.agentId, framework: task.frameworkId, task: task.id }}
        sinceMs={task.launchedAt}
        hasEnded={task.state !== "TASK_RUNNING"}
      />
      <TaskEvents id={task.id} since={task.launchedAt} at={at} />
    </div>
  );
}

function exitProperties({ termination }: Task): readonly (readonly [string, string])[] {
  if (termination === null) return [];
  return [
    ["Exit code", `${termination.exitCode ?? "–"}`],
    ["Peak memory", formatPeakMemory(termination.peakMemoryBytes)],
  ];
}

function TaskEvents({ id, since, at }: { readonly id: string; readonly since: number; readonly at: string }) {
  const query = { about: id, from: String(since), to: at, limit: "50" };
  const { data } = useHistoryQuery("events", query, at === "");
  return (
    <article className="wide">
      <h2>Events</h2>
      <details>
        <summary>Show the log's events about this task</summary>
        <RawEvents events={data?.events ?? []} />
      </details>
    </article>
  );
}
