// The pages of Docker Compose projects and containers.
import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatMemory, formatNumber, formatResource } from "../format.ts";
import { CPU_COLUMN, MEMORY_COLUMN } from "../pages/lists.tsx";
import {
  AGENT_COLUMN,
  countColumn,
  NAMESPACE_COLUMN,
  NONE,
  ObjectLink,
  STATE_COLUMN,
  TaskLink,
  timeColumn,
} from "./links.tsx";
import { useRow } from "./use-row.ts";

type Project = RowOf<"docker-projects">;

type Container = RowOf<"docker-containers">;

const PROJECT_COLUMNS: readonly Column<Project>[] = [
  {
    field: "name",
    title: "Project",
    width: 1.6,
    render: ({ id, name }) => <ObjectLink to={{ kind: "project", id, name }} />,
  },
  STATE_COLUMN,
  NAMESPACE_COLUMN,
  { field: "running", title: "Running", isNumber: true, render: runningText },
  CPU_COLUMN,
  MEMORY_COLUMN,
  timeColumn("changedAt", "Changed"),
];

const CONTAINER_COLUMNS: readonly Column<Container>[] = [
  {
    field: "name",
    title: "Container",
    width: 1.6,
    render: ({ task, name }) => <TaskLink task={task} text={name} />,
  },
  {
    field: "state",
    title: "State",
    width: 1.2,
    render: (container) => <ContainerState container={container} />,
  },
  {
    field: "project",
    title: "Project",
    isOptional: true,
    render: ({ projectId: id, project }) =>
      id === null ? NONE : <ObjectLink to={{ kind: "project", id, name: project ?? id }} />,
  },
  NAMESPACE_COLUMN,
  {
    field: "image",
    title: "Image",
    isOptional: true,
    render: ({ image }) => <span title={image}>{image}</span>,
  },
  {
    field: "ports",
    title: "Ports",
    width: 1.5,
    isOptional: true,
    render: ({ ports }) => ports.join(", ") || NONE,
  },
  AGENT_COLUMN,
  countColumn("restarts", "Restarts"),
  timeColumn("changedAt", "Changed"),
];

const CONTAINER_TABLE = {
  path: "docker-containers" as const,
  title: "Containers",
  rowKey: ({ id }: Container) => id,
  sort: "name",
  states: ["running", "exited"],
};

function runningText({ running, containers }: Project): string {
  return `${formatNumber(running)} of ${formatNumber(containers)}`;
}

function ContainerState({
  container: { state, health, exitCode, error },
}: {
  readonly container: Container;
}) {
  const hasExited = state === "exited" || state === "restarting";
  const name = hasExited ? `${state} (${exitCode})` : state === "running" ? (health ?? state) : state;
  return (
    <>
      <StateLabel name={name} />
      {error !== "" && <span className="cell-note">{error}</span>}
    </>
  );
}

export function ProjectsPage() {
  return (
    <Table
      path="docker-projects"
      title="Docker projects"
      columns={PROJECT_COLUMNS}
      rowKey={({ id }) => id}
      sort="name"
      states={["degraded", "stopped"]}
      emptyMessage={
        <>
          No Compose projects. Containers from <code>docker run</code> are under{" "}
          <Link page="containers">Containers</Link>.
        </>
      }
    />
  );
}

export function ContainersPage() {
  return (
    <Table
      {...CONTAINER_TABLE}
      columns={CONTAINER_COLUMNS}
      emptyMessage={
        <>
          No containers. Run <code>tepui docker context</code>, and then <code>docker run</code> or{" "}
          <code>docker compose up</code>. Swarm services are under <Link page="services">Services</Link>.
        </>
      }
    />
  );
}

export function ProjectPage({ id }: { readonly id: string }) {
  const { row: project, error } = useRow("docker-projects", { id });
  if (project === null) return <Loading error={error} />;
  const { name, namespace, state, cpus, mem } = project;
  const links = (kind: "volume" | "network", names: readonly string[]) =>
    names.length === 0 ? (
      "none"
    ) : (
      <span className="cell-list">
        {names.map((each) => (
          <ObjectLink key={each} to={{ kind, id: each, name: each }} />
        ))}
      </span>
    );
  return (
    <>
      <section>
        <header className="page-header">
          <h1>{name}</h1>
          <StateLabel name={state} />
        </header>
        <ErrorMessage error={error} />
        <div className="cards">
          <article>
            <h2>Docker Compose project</h2>
            <PropertyList
              items={[
                ["Namespace", namespace ?? "none"],
                ["Containers", `${runningText(project)} running`],
                ["Allocated", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
              ]}
            />
          </article>
          <article>
            <h2>Volumes and networks</h2>
            <PropertyList
              items={[
                ["Volumes", links("volume", project.volumes)],
                ["Networks", links("network", project.networks)],
              ]}
            />
          </article>
        </div>
      </section>
      <Table
        {...CONTAINER_TABLE}
        columns={CONTAINER_COLUMNS.filter(({ field }) => field !== "project" && field !== "namespace")}
        fixedFilters={{ projectId: id }}
      />
    </>
  );
}
