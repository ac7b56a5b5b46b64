// The list of Spark applications.
import type { RowOf } from "../api/views.ts";
import { type Column, Table } from "../components/table.tsx";
import { CPU_COLUMN, MEMORY_COLUMN } from "../pages/lists.tsx";
import { isRecording } from "../recording.ts";
import { countColumn, NAMESPACE_COLUMN, NONE, ObjectLink, STATE_COLUMN, timeColumn } from "./links.tsx";

type Application = RowOf<"spark-applications">;

const COLUMNS: readonly Column<Application>[] = [
  {
    field: "name",
    title: "Application",
    width: 1.8,
    render: ({ id, name }) => <ObjectLink to={{ kind: "spark", id, name }} />,
  },
  STATE_COLUMN,
  NAMESPACE_COLUMN,
  countColumn("executors", "Executors"),
  { ...countColumn("failed", "Failed"), width: 0.7 },
  CPU_COLUMN,
  MEMORY_COLUMN,
  timeColumn("registeredAt", "Started"),
  {
    field: "page",
    title: "Web UI",
    width: 0.8,
    // The application supplies this URL, so other schemes, such as `javascript:`, are not linked.
    render: ({ page }) =>
      !isRecording() && page !== null && /^https?:\/\//.test(page) ? (
        <a href={page} rel="noreferrer">
          Spark UI
        </a>
      ) : (
        NONE
      ),
  },
];

export function SparkPage() {
  return (
    <Table
      path="spark-applications"
      title="Spark applications"
      columns={COLUMNS}
      rowKey={({ id }) => id}
      sort="registeredAt"
      isDescending
      states={["running", "waiting", "completed"]}
      emptyMessage={
        <>
          No applications. Run <code>tepui spark setup</code>, and then <code>spark-submit</code>.
        </>
      }
    />
  );
}
