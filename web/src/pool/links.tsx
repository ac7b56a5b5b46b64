// Links to workloads and tasks, and the table columns that the lists share.
import type { ReactNode } from "react";
import { Icon } from "../components/icons.tsx";
import { Link } from "../components/link.tsx";
import { StateLabel } from "../components/status.tsx";
import type { Column } from "../components/table.tsx";
import { formatDateTime, formatNumber, formatTimestamp } from "../format.ts";
import { locationOf, OBJECT_KINDS, type ObjectRef } from "./object-kinds.ts";

interface TaskRef {
  readonly frameworkId: string;
  readonly id: string;
  readonly title: string;
}

/** The value of a cell that does not apply. */
export const NONE = <span className="muted">–</span>;

export function ObjectLink({ to }: { readonly to: ObjectRef }) {
  return <Link {...locationOf(to)}>{to.name}</Link>;
}

/** The icon tells the kinds of workloads apart. */
export function WorkloadLink({ workload }: { readonly workload: ObjectRef }) {
  const { icon, label } = OBJECT_KINDS[workload.kind];
  return (
    <span className="workload" title={`${label} ${workload.name}`}>
      <Icon name={icon} />
      <ObjectLink to={workload} />
    </span>
  );
}

/** Shows only the text if there is no task. */
export function TaskLink({ task, text }: { readonly task: TaskRef | null; readonly text: string }) {
  return task === null ? text : <ObjectLink to={{ ...task, kind: "task", name: text }} />;
}

export const STATE_COLUMN: Column<{ readonly state: string }> = {
  field: "state",
  title: "State",
  render: ({ state }) => <StateLabel name={state} />,
};

export const NAMESPACE_COLUMN: Column<{ readonly namespace: string | null }> = {
  field: "namespace",
  title: "Namespace",
  width: 1.2,
  isOptional: true,
  render: ({ namespace }) => namespace ?? NONE,
};

export const AGENT_COLUMN: Column<{ readonly agentId: string | null; readonly agent: string | null }> = {
  field: "agent",
  title: "Agent",
  width: 0.8,
  isOptional: true,
  render: ({ agentId, agent }) =>
    agentId === null ? NONE : <ObjectLink to={{ kind: "agent", id: agentId, name: agent ?? "removed" }} />,
};

export function countColumn<Field extends string>(
  field: Field,
  title: string,
): Column<Record<Field, number>> {
  return {
    field,
    title,
    isNumber: true,
    width: 0.95,
    isOptional: true,
    render: (row) => formatNumber(row[field]),
  };
}

export function timeColumn<Field extends string>(
  field: Field,
  title: string,
): Column<Record<Field, number | null>> {
  return {
    field,
    title,
    isNumber: true,
    width: 1.2,
    isOptional: true,
    render: (row) => timeCell(row[field]),
  };
}

function timeCell(ms: number | null): ReactNode {
  return ms === null ? NONE : <time title={formatDateTime(ms)}>{formatTimestamp(ms)}</time>;
}
