// The job list, and the job details page with its runs.

import { JobActions } from "../actions/service-actions.tsx";
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { EditLink, NewLink } from "../editor/links.tsx";
import {
  formatDateTime,
  formatDuration,
  formatMemory,
  formatNumber,
  formatResource,
  formatTimestamp,
} from "../format.ts";
import { WorkloadTabs } from "../logs/workload-tabs.tsx";
import { useUiLocation } from "../navigation.ts";
import { programItems } from "../services/definition.tsx";
import { DefinitionDetails } from "../services/definition-details.tsx";
import { useDefinition } from "../services/definition-fields.ts";
import { UsageChart } from "../usage/chart.tsx";
import { DiagnosisNotices } from "./diagnosis.tsx";

interface JobRow {
  readonly id: string;
  readonly description: string;
  readonly state: string;
  readonly runs: string;
  readonly when: string;
  readonly active: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly lastRunAt: number | null;
  readonly cpus: number;
  readonly mem: number;
}

const JOB_COLUMNS: readonly Column<JobRow>[] = [
  {
    field: "id",
    title: "Job",
    width: 1.4,
    render: ({ id }) => <Link page={`jobs/${encodeURIComponent(id)}`}>{id}</Link>,
  },
  { field: "state", title: "State", render: ({ state }) => <StateLabel name={state} /> },
  {
    field: "when",
    title: "Schedule",
    width: 1.3,
    isOptional: true,
    render: ({ when }) => when || "on demand",
  },
  {
    field: "succeeded",
    title: "Succeeded",
    isNumber: true,
    width: 0.7,
    isOptional: true,
    render: ({ succeeded }) => formatNumber(succeeded),
  },
  {
    field: "failed",
    title: "Failed",
    isNumber: true,
    width: 0.6,
    render: ({ failed }) => formatNumber(failed),
  },
  {
    field: "lastRunAt",
    title: "Last run",
    isNumber: true,
    isOptional: true,
    render: ({ lastRunAt }) => (lastRunAt === null ? "never" : <time>{formatTimestamp(lastRunAt)}</time>),
  },
  {
    field: "",
    title: "Actions",
    isNumber: true,
    width: 0.7,
    isOptional: true,
    render: ({ id }) => <EditLink kind="jobs" id={id} isInTable />,
  },
];

export function JobsPage() {
  return (
    <Table
      path="jobs"
      title="Jobs"
      columns={JOB_COLUMNS}
      rowKey={({ id }) => id}
      sort="id"
      action={<NewLink kind="jobs" />}
      states={["running", "waiting", "failed"]}
      emptyMessage={
        <>
          No jobs. Create one with <code>tepui job run --name hello -- echo hello</code>.
        </>
      }
    />
  );
}

interface Job extends JobRow {
  readonly frameworkId: string | null;
  readonly history: readonly Run[];
}

interface Run {
  readonly id: string;
  readonly state: string;
  readonly cause: string;
  readonly startedAt: number;
  readonly endedAt: number | null;
  readonly message: string | null;
  readonly wanted: number;
  readonly tasks: readonly { readonly id: string; readonly state: string; readonly host: string }[];
}

export function JobPage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error } = useView<Job>(`jobs/${encodeURIComponent(id)}`);
  const details = useDefinition(id).data;
  const nextRunAt = details?.nextRunAt ?? null;
  if (data === null) return <Loading error={error} />;
  const { state, description, runs, when, cpus, mem, succeeded, failed, history, frameworkId } = data;
  const activeRuns = history.filter(({ endedAt }) => endedAt === null).map((run) => run.id);
  return (
    <section>
      <header className="page-header">
        <h1>{id}</h1>
        <StateLabel name={state} />
        {at === "" && <JobActions id={id} activeRuns={activeRuns} />}
      </header>
      <ErrorMessage error={error} />
      <WorkloadTabs id={id}>
        <DiagnosisNotices name={id} />
        <div className="cards">
          <article>
            <h2>Definition</h2>
            <PropertyList
              items={[
                ...(description === "" ? [] : [["Description", description] as const]),
                ...programItems(runs, details?.definition),
                ["Schedule", when || "on demand"],
                ...(nextRunAt === null ? [] : [["Next run", formatDateTime(nextRunAt)] as const]),
                ["Per task", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
                ["Completed runs", `${formatNumber(succeeded)} succeeded, ${formatNumber(failed)} failed`],
              ]}
            />
          </article>
          <DefinitionDetails id={id} />
        </div>
        <h2 className="section-title">Runs</h2>
        <div className="scroll">
          {history.length === 0 && <p className="empty">This job has no runs.</p>}
          {history.length > 0 && <RunTable history={history} frameworkId={frameworkId} />}
        </div>
        <UsageChart scope={{ job: id }} />
      </WorkloadTabs>
    </section>
  );
}

const TRIGGER_LABELS: Readonly<Record<string, string>> = {
  request: "manual",
  schedule: "schedule",
  dependencies: "dependencies succeeded",
};

function RunTable({ history, frameworkId }: Pick<Job, "history" | "frameworkId">) {
  return (
    <table>
      <thead>
        <tr>
          <th>Started</th>
          <th>State</th>
          <th className="optional">Duration</th>
          <th className="optional">Trigger</th>
          <th>Tasks</th>
        </tr>
      </thead>
      <tbody>
        {history.map(({ id, state, startedAt, endedAt, cause, tasks, message }) => (
          <tr key={id}>
            <td>
              <time title={formatDateTime(startedAt)}>{formatTimestamp(startedAt)}</time>
            </td>
            <td>
              <StateLabel name={state} />
              {message !== null && <span className="muted"> {message}</span>}
            </td>
            <td className="optional">{endedAt === null ? "" : formatDuration(endedAt - startedAt)}</td>
            <td className="optional">{TRIGGER_LABELS[cause] ?? cause}</td>
            <td>
              {tasks.map((task) => (
                <Link
                  key={task.id}
                  className="chip"
                  page={`tasks/${encodeURIComponent(frameworkId ?? "")}/${encodeURIComponent(task.id)}`}
                >
                  {task.host}
                </Link>
              ))}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
