// The service list.

import { Link } from "../components/link.tsx";
import { StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { EditLink, NewLink } from "../editor/links.tsx";
import { formatMemory, formatNumber, formatTimestamp } from "../format.ts";
import { InstanceGauge } from "./status.tsx";
import type { ServiceRow } from "./types.ts";

const SERVICE_COLUMNS: readonly Column<ServiceRow>[] = [
  {
    field: "id",
    title: "Service",
    width: 1.9,
    render: ({ id }) => <Link page={`services/${encodeURIComponent(id)}`}>{id.slice(1)}</Link>,
  },
  {
    field: "state",
    title: "State",
    width: 2.05,
    render: ({ status }) => <StateLabel name={status} />,
  },
  { field: "running", title: "Instances", width: 1.7, render: (row) => <InstanceGauge row={row} /> },
  {
    field: "runs",
    title: "Image or command",
    width: 1.7,
    isOptional: true,
    render: ({ runs }) => <code title={runs}>{runs}</code>,
  },
  {
    field: "cpus",
    title: "CPUs",
    isNumber: true,
    width: 0.75,
    isOptional: true,
    render: ({ cpus }) => formatNumber(cpus),
  },
  {
    field: "mem",
    title: "Memory",
    isNumber: true,
    width: 0.95,
    isOptional: true,
    render: ({ mem }) => formatMemory(mem),
  },
  {
    field: "version",
    title: "Updated",
    isNumber: true,
    width: 1.2,
    isOptional: true,
    render: ({ version }) => <time title={version}>{formatTimestamp(Date.parse(version))}</time>,
  },
  {
    field: "",
    title: "Actions",
    isNumber: true,
    width: 0.7,
    isOptional: true,
    render: ({ id }) => <EditLink kind="services" id={id} isInTable />,
  },
];

export function ServicesPage() {
  return (
    <Table
      path="services"
      title="Services"
      columns={SERVICE_COLUMNS}
      rowKey={({ id }) => id}
      sort="id"
      action={<NewLink kind="services" />}
      states={["failing", "waiting", "deploying", "unhealthy"]}
      emptyMessage={
        <>
          No services. Create one with <code>tepui service run --name site --image nginx:1.30 -p 80</code>.
        </>
      }
    />
  );
}
