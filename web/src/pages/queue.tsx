// The Pending page: the waiting work in order, with the reason and the estimated start of each.
import type { QueueRow } from "../../../src/history/views/queue/model.ts";
import { TearDownFramework } from "../actions/cluster-actions.tsx";
import { CancelRun } from "../actions/service-actions.tsx";
import { Link } from "../components/link.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatCause, formatDuration, formatNumber, formatResources, formatTimestamp } from "../format.ts";
import { useSelectedTime } from "../health/use-masters.ts";
import { useUiLocation } from "../navigation.ts";

const SECOND_MS = 1_000;

const COLUMNS: readonly Column<QueueRow>[] = [
  { field: "name", title: "Workload", width: 3.5, render: (row) => <Workload row={row} /> },
  {
    field: "position",
    title: "Position",
    isNumber: true,
    width: 1.6,
    isOptional: true,
    render: ({ position }) => (position === null ? "–" : formatNumber(position)),
  },
  {
    field: "owner",
    title: "Owner",
    width: 1.8,
    isOptional: true,
    hasValue: ({ owner }) => Boolean(owner),
    render: ({ owner }) => owner ?? "–",
  },
  {
    field: "priority",
    title: "Priority",
    isNumber: true,
    width: 1.3,
    isOptional: true,
    render: ({ priority }) => priority ?? "–",
  },
  {
    field: "waitMs",
    width: 1.3,
    title: "Wait",
    isNumber: true,
    isOptional: true,
    render: (row) => <Wait row={row} />,
  },
  { field: "expectedStart", title: "Estimated start", width: 2.2, render: (row) => <Start row={row} /> },
  {
    field: "message",
    title: "Reason",
    width: 4.5,
    isOptional: true,
    render: ({ message }) => <div className="cell-text sentence">{formatCause(message)}</div>,
  },
  { field: "", title: "Actions", width: 2.3, render: (row) => <Cancel row={row} /> },
];

export function QueueTable() {
  return (
    <>
      <Table
        title="Pending workloads"
        path="queue"
        columns={COLUMNS}
        rowKey={keyOf}
        sort="position"
        emptyMessage="No pending workloads."
      />
      <p className="muted">
        Starts are estimated as if all tasks ran until their time limits and no other work arrived.
      </p>
    </>
  );
}

/** An open dialog must stay while its row moves up. Without an id, only the position tells the demands of one name apart. */
function keyOf({ position, kind, frameworkId, name, id }: QueueRow): string {
  return kind === "job" && id !== null ? id : [kind, frameworkId, name, id ?? position].join();
}

/** A service or a pod would only be queued again. */
function Cancel({ row: { kind, name, workload, id, frameworkId, owner } }: { readonly row: QueueRow }) {
  if (useUiLocation().at !== "") return null;
  if (kind === "job" && id !== null)
    return <CancelRun id={workload} runId={id} owner={owner} verb="Cancel" />;
  if (kind !== "framework" || frameworkId === null) return null;
  return <TearDownFramework id={frameworkId} name={`the framework of ${name}`} owner={owner} isAvailable />;
}

function Workload({ row }: { readonly row: QueueRow }) {
  const { kind, name, count, isGang, isRevocable, resources } = row;
  const traits = [kind, isGang && "gang", isRevocable && "revocable"].filter(Boolean).join(", ");
  const page = pageOf(row);
  const each = formatResources(resources);
  const needs = count === null || count === 1 ? each : `${formatNumber(count)} × ${each}`;
  return (
    <>
      {page === undefined ? name : <Link page={page}>{name}</Link>}
      <span className="cell-note">{[traits, needs].filter(Boolean).join(": ")}</span>
      <span className="narrow-note" data-text={formatCause(row.message)} />
    </>
  );
}

function pageOf({ kind, workload, frameworkId, position }: QueueRow): string | undefined {
  if (kind === "service" || kind === "job") return `${kind}s/${encodeURIComponent(workload)}`;
  // The masters know no more about such a pod than its row says.
  if (kind === "kubernetes" && position === null) return undefined;
  const subject = kind === "kubernetes" ? workload : frameworkId;
  return subject === null ? undefined : `why/${encodeURIComponent(subject)}`;
}

/** Advances between the responses of an idle cluster. */
function useNow({ waitingSince, waitMs }: QueueRow): number {
  return Math.max(useSelectedTime(SECOND_MS), (waitingSince ?? 0) + (waitMs ?? 0));
}

function Wait({ row }: { readonly row: QueueRow }) {
  const now = useNow(row);
  return row.waitingSince === null ? "–" : formatSeconds(now - row.waitingSince);
}

function Start({ row }: { readonly row: QueueRow }) {
  const [now, start] = [useNow(row), row.expectedStart];
  if (start === null)
    return <span className="muted">{row.reason === "on-hold" ? "on hold" : "unknown"}</span>;
  if (start - now < SECOND_MS) return "now";
  return (
    <>
      in {formatSeconds(start - now)}
      <span className="cell-note">{formatTimestamp(start)}</span>
    </>
  );
}

function formatSeconds(ms: number): string {
  return formatDuration(ms - (ms % SECOND_MS));
}
