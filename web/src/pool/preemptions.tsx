// The list of preempted tasks: who, for whom and why.
import type { RowOf } from "../api/views.ts";
import { StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatTime } from "../format.ts";
import { shortTaskId } from "../task/task-state.tsx";
import { AGENT_COLUMN, TaskLink, timeColumn, WorkloadLink } from "./links.tsx";
import type { ObjectRef } from "./object-kinds.ts";

type Preemption = RowOf<"preemptions">;

const COLUMNS: readonly Column<Preemption>[] = [
  {
    field: "name",
    title: "Preempted",
    width: 1.6,
    render: ({ victim, namespace }) => <Side workload={victim?.workload ?? null} namespace={namespace} />,
  },
  {
    field: "preemptedFor",
    title: "In favor of",
    width: 1.6,
    render: ({ claimant, claimantNamespace }) => <Side workload={claimant} namespace={claimantNamespace} />,
  },
  {
    field: "reason",
    title: "Why",
    width: 2,
    render: ({ reason }) => <span className="cell-text">{reason}</span>,
  },
  {
    field: "state",
    title: "Task",
    width: 1.4,
    isOptional: true,
    render: ({ state, killAt, victim }) => (
      <>
        <StateLabel name={state} />
        {killAt !== null && <span className="cell-note">runs until {formatTime(killAt)}</span>}
        {victim !== null && (
          <span className="cell-line">
            <TaskLink
              task={victim.task}
              text={victim.task.title === victim.task.id ? shortTaskId(victim.task.id) : victim.task.title}
            />
          </span>
        )}
      </>
    ),
  },
  AGENT_COLUMN,
  timeColumn("at", "Time"),
];

function Side({
  workload,
  namespace,
}: {
  readonly workload: ObjectRef | null;
  readonly namespace: string | null;
}) {
  if (workload === null) return <span className="cell-note">A task of another namespace</span>;
  return (
    <>
      <WorkloadLink workload={workload} />
      {namespace !== null && <span className="cell-note">in {namespace}</span>}
    </>
  );
}

export function PreemptionsPage() {
  return (
    <div className="preemptions">
      <Table
        path="preemptions"
        title="Preemptions"
        columns={COLUMNS}
        rowKey={({ id }) => id}
        sort="at"
        isDescending
        emptyMessage="No recent task was preempted."
      />
    </div>
  );
}
