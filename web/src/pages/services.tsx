// The service list, and the service details page with its instances, deployments and versions.

import { RollBackToVersion, ServiceActions } from "../actions/service-actions.tsx";
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { Meter } from "../components/meter.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import {
  formatDateTime,
  formatMemory,
  formatNumber,
  formatResource,
  formatTime,
  formatTimestamp,
} from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { DiagnosisNotices } from "./diagnosis.tsx";

interface ServiceRow {
  readonly id: string;
  readonly kind: "app" | "pod";
  readonly runs: string;
  readonly state: string;
  readonly cause: string | null;
  readonly wanted: number;
  readonly running: number;
  readonly waiting: number;
  readonly unhealthy: number;
  readonly cpus: number;
  readonly mem: number;
  readonly role: string;
  readonly version: string;
}

const SERVICE_COLUMNS: readonly Column<ServiceRow>[] = [
  {
    field: "id",
    title: "Service",
    width: 1.6,
    render: ({ id }) => <Link page={`services/${encodeURIComponent(id)}`}>{id.slice(1)}</Link>,
  },
  {
    field: "state",
    title: "State",
    width: 1.7,
    render: ({ state, cause }) => <StateLabel name={statusName(state, cause)} />,
  },
  { field: "running", title: "Instances", width: 1.8, render: (row) => <InstanceGauge row={row} /> },
  {
    field: "runs",
    title: "Image or command",
    width: 1.6,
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
];

/** The API keeps the label "health check" for compatibility. */
function statusName(state: string, cause: string | null): string {
  return cause === "health check" ? "unhealthy" : (cause ?? state);
}

function InstanceGauge({ row: { wanted, running, unhealthy } }: { readonly row: ServiceRow }) {
  const text =
    running > wanted
      ? `${formatNumber(running)} running, ${formatNumber(wanted)} desired`
      : `${formatNumber(running)}/${formatNumber(wanted)} running`;
  return (
    <span className="gauge instances">
      <Meter label={text} parts={[running]} total={Math.max(wanted, running)} />
      <span>
        {text}
        {unhealthy > 0 && <span className="unhealthy-count">{formatNumber(unhealthy)} unhealthy</span>}
      </span>
    </span>
  );
}

export function ServicesPage() {
  return (
    <Table
      path="services"
      title="Services"
      columns={SERVICE_COLUMNS}
      rowKey={({ id }) => id}
      sort="id"
      states={["failing", "waiting", "deploying", "unhealthy"]}
      emptyMessage={
        <>
          No services. Create one with <code>npx tepui service run --name site --image nginx -p 80</code>.
        </>
      }
    />
  );
}

interface Service extends ServiceRow {
  readonly frameworkId: string | null;
  readonly instances: readonly {
    readonly id: string;
    readonly state: string;
    readonly since: number;
    readonly host: string | null;
    readonly agentId: string | null;
    readonly version: string;
    readonly taskIds: readonly string[];
    readonly isHealthy: boolean | null;
    readonly message: string | null;
  }[];
  /** The number of instances omitted from `instances`. */
  readonly notShown: number;
  readonly deployments: readonly Deployment[];
  readonly versions: readonly Version[];
  readonly lastFailure: {
    readonly state: string;
    readonly message: string;
    readonly host: string;
    readonly at: number;
  } | null;
}

interface Deployment {
  readonly id: string;
  readonly startedAt: number;
  readonly step: number;
  readonly steps: number;
  readonly actions: readonly { readonly action: string; readonly specId: string }[];
}

interface Version {
  readonly version: string;
  readonly runs: string;
  readonly wanted: number;
  readonly cpus: number;
  readonly mem: number;
}

export function ServicePage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error } = useView<Service>(`services/${encodeURIComponent(id)}`);
  if (data === null) return <Loading error={error} />;
  const { state, cause, deployments, lastFailure, cpus, mem } = data;
  return (
    <section>
      <header className="page-header">
        <h1>{id.slice(1)}</h1>
        <StateLabel name={statusName(state, cause)} />
        {at === "" && <ServiceActions service={data} />}
      </header>
      <ErrorMessage error={error} />
      {deployments.map((item) => (
        <DeploymentProgress key={item.id} deployment={item} />
      ))}
      <DiagnosisNotices name={id} frameworkId={data.frameworkId} />
      <div className="cards">
        <article>
          <h2>Definition</h2>
          <PropertyList
            items={[
              ["Instances", <InstanceGauge key="instances" row={data} />],
              ["Image or command", <code key="runs">{data.runs}</code>],
              ["Resources per instance", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
              ["Role", data.role],
              ["Updated", formatDateTime(Date.parse(data.version))],
            ]}
          />
        </article>
        <article>
          <h2>Last task failure</h2>
          {lastFailure === null ? (
            <p className="muted">No task has exited or been killed.</p>
          ) : (
            <>
              <p>
                <StateLabel name={lastFailure.state} /> on {lastFailure.host} at{" "}
                <time>{formatDateTime(lastFailure.at)}</time>
              </p>
              <p className="message">{lastFailure.message}</p>
            </>
          )}
        </article>
      </div>
      <InstanceTable service={data} />
      <VersionTable service={data} isLive={at === ""} />
    </section>
  );
}

function DeploymentProgress({ deployment }: { readonly deployment: Deployment }) {
  const { step, steps, startedAt, actions } = deployment;
  return (
    <div className="notice">
      <strong>Deployment in progress</strong> since <time>{formatTime(startedAt)}</time>: step {step} of{" "}
      {steps}
      {actions.length > 0 &&
        `, ${actions.map(({ action, specId }) => `${formatAction(action)} ${specId}`).join(", ")}`}
      <Meter label={`Step ${step} of ${steps}`} parts={[step - 1, 1]} total={steps} />
    </div>
  );
}

/** Turns `RestartApplication` into "restart". */
function formatAction(action: string): string {
  return action.replace(/(Application|Pod)$/, "").toLowerCase();
}

function InstanceTable({ service }: { readonly service: Service }) {
  const { instances, notShown, frameworkId, version } = service;
  return (
    <>
      <h2 className="section-title">Instances</h2>
      <div className="scroll">
        {instances.length === 0 && <p className="empty">No instances.</p>}
        {instances.length > 0 && (
          <table>
            <thead>
              <tr>
                <th>Instance</th>
                <th>State</th>
                <th>Agent</th>
                <th className="optional">Version</th>
                <th className="number">Since</th>
              </tr>
            </thead>
            <tbody>
              {instances.map((item) => (
                <tr key={item.id}>
                  <td title={item.id}>
                    {item.taskIds.length === 0 || frameworkId === null
                      ? shortId(item.id)
                      : item.taskIds.map((taskId) => (
                          <Link
                            key={taskId}
                            page={`tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(taskId)}`}
                          >
                            {shortId(item.id)}
                          </Link>
                        ))}
                  </td>
                  <td>
                    <StateLabel name={item.isHealthy === false ? "unhealthy" : item.state} />
                  </td>
                  <td>
                    {item.agentId === null ? (
                      "not placed"
                    ) : (
                      <Link page={`agents/${encodeURIComponent(item.agentId)}`}>{item.host}</Link>
                    )}
                  </td>
                  <td className="optional">{item.version === version ? "latest" : "earlier"}</td>
                  <td className="number">
                    <time title={formatDateTime(item.since)}>{formatTime(item.since)}</time>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {notShown > 0 && <p className="muted">and {formatNumber(notShown)} more</p>}
      </div>
    </>
  );
}

/** The first eight digits of the UUID are enough to tell instances apart. */
function shortId(id: string): string {
  return id.replace(/^.*instance-/, "").slice(0, 8);
}

function VersionTable({ service, isLive }: { readonly service: Service; readonly isLive: boolean }) {
  const { versions, version } = service;
  return (
    <>
      <h2 className="section-title">Versions</h2>
      <div className="scroll">
        <table>
          <thead>
            <tr>
              <th>Version</th>
              <th>Image or command</th>
              <th className="number">Instances</th>
              <th className="number optional">CPUs</th>
              <th className="number optional">Memory</th>
              <th>
                <span className="visually-hidden">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {versions.map((item) => (
              <tr key={item.version}>
                <td>
                  <time title={item.version}>{formatDateTime(Date.parse(item.version))}</time>
                  {item.version === version && " (current)"}
                </td>
                <td>
                  <code title={item.runs}>{item.runs}</code>
                </td>
                <td className="number">{formatNumber(item.wanted)}</td>
                <td className="number optional">{formatNumber(item.cpus)}</td>
                <td className="number optional">{formatMemory(item.mem)}</td>
                <td className="number">
                  {isLive && item.version !== version && (
                    <RollBackToVersion service={service} version={item.version} title="Revert" />
                  )}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
