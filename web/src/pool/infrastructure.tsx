// The lists of volumes, networks and images.
import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatBytes, formatCount, formatMemory } from "../format.ts";
import {
  AGENT_COLUMN,
  countColumn,
  NAMESPACE_COLUMN,
  NONE,
  STATE_COLUMN,
  TaskLink,
  timeColumn,
  WorkloadLink,
} from "./links.tsx";
import { UsedSpace } from "./volume-usage.tsx";

type Volume = RowOf<"volumes">;

const VOLUME_COLUMNS: readonly Column<Volume>[] = [
  {
    field: "name",
    title: "Volume",
    width: 1.8,
    render: ({ name, reason, movingTo, driver }) => (
      <>
        <span title={name}>{name}</span>
        {driver === "rbd" && <span className="cell-note">On Ceph</span>}
        {reason !== null && <span className="cell-note">{reason}</span>}
        {reason === null && movingTo !== null && <span className="cell-note">Moving to {movingTo}</span>}
      </>
    ),
  },
  STATE_COLUMN,
  NAMESPACE_COLUMN,
  {
    field: "tasks",
    title: "Mounted by",
    width: 1.6,
    isOptional: true,
    render: ({ users }) => (
      <span className="cell-list">
        {users.length === 0 && NONE}
        {users.map(({ task, workload }) => (
          // The task of a service or job has only a generated id.
          <TaskLink key={task.id} task={task} text={task.title === task.id ? workload.name : task.title} />
        ))}
      </span>
    ),
  },
  { ...AGENT_COLUMN, isOptional: false },
  {
    field: "sizeMb",
    title: "Size",
    isNumber: true,
    width: 1.3,
    isOptional: true,
    render: ({ id, sizeMb }) => (
      <>
        {formatMemory(sizeMb)}
        <UsedSpace id={id} />
      </>
    ),
  },
  timeColumn("backedUpAt", "Last backup"),
  timeColumn("createdAt", "Created"),
];

export function VolumesPage() {
  return (
    <Table
      path="volumes"
      title="Volumes"
      columns={VOLUME_COLUMNS}
      rowKey={({ id }) => id}
      sort="name"
      states={["unavailable", "lost"]}
      emptyMessage={
        <>
          No named volumes. Create one with <code>tepui volume create NAME</code>.
        </>
      }
    />
  );
}

type Network = RowOf<"networks">;

const NETWORK_COLUMNS: readonly Column<Network>[] = [
  { field: "name", title: "Network", width: 1.6, render: ({ name }) => name },
  NAMESPACE_COLUMN,
  {
    field: "workloads",
    title: "Used by",
    width: 2.4,
    isOptional: true,
    render: ({ workloads }) => (
      <span className="cell-list">
        {workloads.length === 0 && NONE}
        {workloads.map((each) => (
          <WorkloadLink key={`${each.kind} ${each.id}`} workload={each} />
        ))}
      </span>
    ),
  },
  {
    field: "tasks",
    title: "Tasks",
    isNumber: true,
    width: 0.8,
    render: ({ name, tasks }) =>
      tasks === 0 ? (
        NONE
      ) : (
        <Link page="tasks" query={{ network: name }}>
          {formatCount(tasks, "task")}
        </Link>
      ),
  },
  countColumn("agents", "Agents"),
  timeColumn("createdAt", "Created"),
];

export function NetworksPage() {
  return (
    <Table
      path="networks"
      title="Networks"
      columns={NETWORK_COLUMNS}
      rowKey={({ name }) => name}
      sort="name"
      emptyMessage={
        <>
          No networks. Create one with <code>tepui network create NAME</code>.
        </>
      }
    />
  );
}

type Image = RowOf<"images">;

const IMAGE_COLUMNS: readonly Column<Image>[] = [
  { field: "name", title: "Image", width: 2.4, render: ({ name }) => <span title={name}>{name}</span> },
  NAMESPACE_COLUMN,
  { field: "id", title: "ID", isOptional: true, render: ({ id }) => <code>{id}</code> },
  {
    field: "containers",
    title: "Used by",
    isOptional: true,
    render: ({ id, containers }) =>
      containers === 0 ? (
        NONE
      ) : (
        <Link page="containers" query={{ imageId: id }}>
          {formatCount(containers, "container")}
        </Link>
      ),
  },
  { field: "bytes", title: "Size", isNumber: true, width: 0.7, render: ({ bytes }) => formatBytes(bytes) },
  timeColumn("updatedAt", "Updated"),
];

export function ImagesPage() {
  return (
    <Table
      path="images"
      title="Images"
      columns={IMAGE_COLUMNS}
      rowKey={({ owner, id }) => `${owner} ${id}`}
      sort="name"
      emptyMessage={
        <>
          No cluster images. Add one with <code>tepui image pull NAME</code> or <code>docker build</code>.
        </>
      }
    />
  );
}
