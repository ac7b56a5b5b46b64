// The job list, and the job details page with its runs.

import type { JobRow } from "../../../src/history/views/jobs.ts";
import { JobActions } from "../actions/service-actions.tsx";
import { useView } from "../api/history.ts";
import { PartOf } from "../applications/links.tsx";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { EditLink, NewLink } from "../editor/links.tsx";
import { formatDateTime, formatMemory, formatNumber, formatResource, formatTimestamp } from "../format.ts";
import { WorkloadTabs } from "../logs/workload-tabs.tsx";
import { useUiLocation } from "../navigation.ts";
import { programItems } from "../services/definition.tsx";
import { DefinitionDetails } from "../services/definition-details.tsx";
import { useDefinition } from "../services/definition-fields.ts";
import { UsageChart } from "../usage/chart.tsx";
import { DiagnosisNotices } from "./diagnosis.tsx";
import { OutdatedRuns, RunTable, SelectedRun } from "./job-runs.tsx";
import { MissingWorkload } from "./missing-workload.tsx";

const JOB_COLUMNS: readonly Column<JobRow>[] = [
  {
    field: "id",
    title: "Job",
    width: 1.4,
    render: ({ id, name }) => <Link page={`jobs/${encodeURIComponent(id)}`}>{name}</Link>,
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
    render: ({ id, isOneOff }) => !isOneOff && <EditLink kind="jobs" id={id} isInTable />,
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

export function JobPage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error, isMissing } = useView(`jobs/${encodeURIComponent(id)}`, {
    embed: "taskCounts",
  });
  const details = useDefinition(id).data;
  const nextRunAt = details?.nextRunAt ?? null;
  if (isMissing) return <MissingWorkload id={id} error={error} />;
  if (data === null) return <Loading error={error} />;
  const { name, state, description, runs, when, cpus, mem, succeeded, failed, history } = data;
  const activeRuns = history.filter(({ endedAt }) => endedAt === null);
  return (
    <section>
      <header className="page-header">
        <h1>{name}</h1>
        <StateLabel name={state} />
        <PartOf id={id} />
        {at === "" && <JobActions id={id} activeRuns={activeRuns} isOneOff={data.isOneOff === true} />}
      </header>
      <ErrorMessage error={error} />
      <WorkloadTabs id={id}>
        <OutdatedRuns history={history} />
        <SelectedRun jobId={id} history={history} />
        <DiagnosisNotices name={id} />
        <div className="cards">
          <article>
            <h2>{data.isOneOff ? "Latest submission" : "Definition"}</h2>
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
          {!data.isOneOff && <DefinitionDetails id={id} />}
        </div>
        <h2 className="section-title">Runs</h2>
        <div className="scroll">
          {history.length === 0 && <p className="empty">This job has no runs.</p>}
          {history.length > 0 && <RunTable history={history} />}
        </div>
        <UsageChart scope={{ job: id }} />
      </WorkloadTabs>
    </section>
  );
}
