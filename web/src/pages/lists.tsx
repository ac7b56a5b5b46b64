// The list pages for tasks, frameworks and offers.

import { useView } from "../api/history.ts";
import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatCount, formatDateTime, formatMemory, formatNumber, formatTime } from "../format.ts";
import { NAMESPACE_COLUMN, WorkloadLink } from "../pool/links.tsx";
import { TaskState, taskName } from "../task/task-state.tsx";

export const CPU_COLUMN: Column<{ readonly cpus: number }> = {
  field: "cpus",
  title: "CPUs",
  isNumber: true,
  width: 0.7,
  isOptional: true,
  render: ({ cpus }) => formatNumber(cpus),
};
export const MEMORY_COLUMN: Column<{ readonly mem: number }> = {
  field: "mem",
  title: "Memory",
  isNumber: true,
  width: 0.9,
  isOptional: true,
  render: ({ mem }) => formatMemory(mem),
};

type TaskRow = RowOf<"tasks">;

const TASK_COLUMNS: readonly Column<TaskRow>[] = [
  {
    field: "id",
    title: "Task",
    width: 2.3,
    render: (task) => (
      <Link page={`tasks/${encodeURIComponent(task.frameworkId)}/${encodeURIComponent(task.id)}`}>
        {taskName(task)}
      </Link>
    ),
  },
  { field: "state", title: "State", width: 1.7, render: (task) => <TaskState task={task} /> },
  {
    field: "workload",
    title: "Workload",
    width: 1.8,
    isOptional: true,
    render: ({ workload, workloadKind, workloadId }) => (
      <WorkloadLink workload={{ kind: workloadKind, id: workloadId, name: workload }} />
    ),
  },
  NAMESPACE_COLUMN,
  {
    field: "agent",
    title: "Agent",
    isOptional: true,
    render: ({ agent, agentId }) => (
      <Link page={`agents/${encodeURIComponent(agentId)}`}>{agent ?? agentId}</Link>
    ),
  },
  CPU_COLUMN,
  MEMORY_COLUMN,
  {
    field: "gpus",
    title: "GPUs",
    isNumber: true,
    width: 0.7,
    isOptional: true,
    hasValue: ({ gpus = 0 }) => gpus > 0,
    render: ({ gpus = 0 }) => (gpus > 0 ? formatNumber(gpus) : ""),
  },
  {
    field: "launchedAt",
    title: "Launched",
    isNumber: true,
    width: 1.3,
    isOptional: true,
    render: ({ launchedAt }) => <time title={formatDateTime(launchedAt)}>{formatTime(launchedAt)}</time>,
  },
];

/** @param fixedFilters limits the list to one agent or framework */
export function TaskList({
  title,
  fixedFilters = {},
}: {
  readonly title: string;
  readonly fixedFilters?: Record<string, string>;
}) {
  const rowKey = ({ frameworkId, id, launchedAt }: TaskRow): string => `${frameworkId} ${id} ${launchedAt}`;
  return (
    <Table
      path="tasks"
      title={title}
      columns={TASK_COLUMNS.filter(({ field }) => field !== "agent" || fixedFilters.agentId === undefined)}
      rowKey={rowKey}
      sort="launchedAt"
      isDescending
      fixedFilters={fixedFilters}
      states={["TASK_RUNNING", "TASK_STAGING", "TASK_FAILED", "TASK_FINISHED"]}
      emptyMessage={
        <>
          No tasks. Start one with <code>tepui run --name hello -- echo hello</code>.
        </>
      }
    />
  );
}

export function TasksPage() {
  const { data } = useView("queue", { limit: "0" });
  const total = data?.total ?? 0;
  return (
    <>
      {total > 0 && (
        <p className="notice">
          Workloads that are waiting for resources have no tasks yet.{" "}
          <Link page="why">View {formatCount(total, "pending workload")}</Link>
        </p>
      )}
      <TaskList title="Tasks" />
    </>
  );
}

type FrameworkRow = RowOf<"frameworks">;

const FRAMEWORK_COLUMNS: readonly Column<FrameworkRow>[] = [
  {
    field: "name",
    title: "Framework",
    width: 1.8,
    render: ({ id, name }) => <Link page={`frameworks/${encodeURIComponent(id)}`}>{name}</Link>,
  },
  { field: "state", title: "State", render: ({ state }) => <StateLabel name={state} /> },
  { field: "roles", title: "Roles", isOptional: true, render: ({ roles }) => roles },
  {
    field: "tasks",
    title: "Active tasks",
    isNumber: true,
    width: 0.9,
    render: ({ tasks }) => formatNumber(tasks),
  },
  {
    field: "ended",
    title: "Completed tasks",
    isNumber: true,
    width: 1.2,
    isOptional: true,
    render: ({ ended }) => formatNumber(ended),
  },
  CPU_COLUMN,
  MEMORY_COLUMN,
];

export function FrameworksPage() {
  return (
    <Table
      path="frameworks"
      title="Frameworks"
      columns={FRAMEWORK_COLUMNS}
      rowKey={({ id }) => id}
      sort="cpus"
      isDescending
      states={["connected", "completed"]}
      emptyMessage="No frameworks have subscribed."
    />
  );
}

type OfferRow = RowOf<"offers">;

const OFFER_COLUMNS: readonly Column<OfferRow>[] = [
  {
    field: "framework",
    title: "Framework",
    width: 1.4,
    render: ({ framework, frameworkId }) => (
      <Link page={`frameworks/${encodeURIComponent(frameworkId)}`}>{framework}</Link>
    ),
  },
  {
    field: "agent",
    title: "Agent",
    width: 1.4,
    render: ({ agent, agentId }) => <Link page={`agents/${encodeURIComponent(agentId)}`}>{agent}</Link>,
  },
  { field: "role", title: "Role", isOptional: true, render: ({ role }) => role },
  { ...CPU_COLUMN, isOptional: false },
  MEMORY_COLUMN,
  {
    field: "madeAt",
    title: "Created",
    isNumber: true,
    width: 0.8,
    render: ({ madeAt }) => <time title={formatDateTime(madeAt)}>{formatTime(madeAt)}</time>,
  },
  {
    field: "isOptimistic",
    title: "Optimistic",
    width: 0.7,
    isOptional: true,
    render: ({ isOptimistic }) => (isOptimistic ? "yes" : "no"),
  },
];

export function OffersPage() {
  return (
    <Table
      path="offers"
      title="Offers"
      columns={OFFER_COLUMNS}
      rowKey={({ id }) => id}
      sort="madeAt"
      emptyMessage="No outstanding offers. Frameworks have suppressed or recently declined offers, or no resources are free."
    />
  );
}
