// Services: what shall run and what does. One of them with its instances, the change that is under way, and its versions.

import { useView } from "../api.ts";
import { amount, clock, day, memory, moment, number } from "../format.ts";
import { Link } from "../link.tsx";
import { Facts, Loading, Meter, Problem, State } from "../parts.tsx";
import { usePlace } from "../place.ts";
import { type Column, Table } from "../table.tsx";
import { Causes } from "./diagnosis.tsx";
import { ServiceOrders, UseVersion } from "./service-orders.tsx";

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

const SERVICES: readonly Column<ServiceRow>[] = [
  {
    field: "id",
    title: "Service",
    width: 1.6,
    show: ({ id }) => <Link page={`services/${encodeURIComponent(id)}`}>{id.slice(1)}</Link>,
  },
  { field: "state", title: "State", width: 1.7, show: ({ state, cause }) => <State name={cause ?? state} /> },
  { field: "running", title: "Instances", show: (row) => <Instances row={row} /> },
  {
    field: "runs",
    title: "Runs",
    width: 1.6,
    isExtra: true,
    show: ({ runs }) => <code title={runs}>{runs}</code>,
  },
  {
    field: "cpus",
    title: "CPUs each",
    isNumber: true,
    width: 0.8,
    isExtra: true,
    show: ({ cpus }) => number(cpus),
  },
  {
    field: "mem",
    title: "Memory each",
    isNumber: true,
    width: 1,
    isExtra: true,
    show: ({ mem }) => memory(mem),
  },
  {
    field: "version",
    title: "Changed",
    isNumber: true,
    width: 0.9,
    isExtra: true,
    show: ({ version }) => <time title={version}>{moment(Date.parse(version))}</time>,
  },
];

function Instances({ row: { wanted, running, unhealthy } }: { readonly row: ServiceRow }) {
  const words = `${number(running)} of ${number(wanted)}${unhealthy > 0 ? `, ${number(unhealthy)} ill` : ""}`;
  return (
    <span className="gauge">
      <Meter label={`${words} run`} parts={[running]} total={Math.max(wanted, running)} />
      <span>{words}</span>
    </span>
  );
}

export function ServicesPage() {
  return (
    <Table
      path="services"
      what="Services"
      columns={SERVICES}
      keyOf={({ id }) => id}
      sort="id"
      states={["failing", "waiting", "deploying", "unhealthy"]}
      none={
        <>
          Nothing is kept running yet. <code>npx tepui service run --name site --image nginx -p 80</code>{" "}
          begins.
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
  /** So many more instances there are. */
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
  const { at } = usePlace();
  const { data, error } = useView<Service>(`services/${encodeURIComponent(id)}`, { at }, at === "");
  if (data === null) return <Loading error={error} />;
  const { state, cause, deployments, lastFailure, cpus, mem } = data;
  return (
    <section>
      <header className="one-head">
        <h1>{id.slice(1)}</h1>
        <State name={cause ?? state} />
        {at === "" && <ServiceOrders service={data} />}
      </header>
      <Problem error={error} />
      {deployments.map((each) => (
        <InProgress key={each.id} deployment={each} />
      ))}
      <Causes name={id} frameworkId={data.frameworkId} />
      <div className="cards">
        <article>
          <h2>What shall run</h2>
          <Facts
            facts={[
              ["Instances", <Instances key="instances" row={data} />],
              ["Runs", <code key="runs">{data.runs}</code>],
              ["Each has", `${amount("cpus", cpus)}, ${memory(mem)}`],
              ["Role", data.role],
              ["Changed", day(Date.parse(data.version))],
            ]}
          />
        </article>
        <article>
          <h2>Last task failure</h2>
          {lastFailure === null ? (
            <p className="aside">No task has exited or been killed.</p>
          ) : (
            <>
              <p>
                <State name={lastFailure.state} /> on {lastFailure.host} at <time>{day(lastFailure.at)}</time>
              </p>
              <p className="message">{lastFailure.message}</p>
            </>
          )}
        </article>
      </div>
      <InstanceTable service={data} />
      <Versions service={data} isLive={at === ""} />
    </section>
  );
}

function InProgress({ deployment }: { readonly deployment: Deployment }) {
  const { step, steps, startedAt, actions } = deployment;
  return (
    <div className="notice">
      <strong>A change is under way</strong> since <time>{clock(startedAt)}</time>: step {step} of {steps}
      {actions.length > 0 &&
        `, ${actions.map(({ action, specId }) => `${wordsOf(action)} ${specId}`).join(", ")}`}
      <Meter label={`Step ${step} of ${steps}`} parts={[step - 1, 1]} total={steps} />
    </div>
  );
}

/** `RestartApplication`: "restart". */
function wordsOf(action: string): string {
  return action.replace(/(Application|Pod)$/, "").toLowerCase();
}

function InstanceTable({ service }: { readonly service: Service }) {
  const { instances, notShown, frameworkId, version } = service;
  return (
    <>
      <h2 className="part">Instances</h2>
      <div className="scroll">
        {instances.length === 0 && <p className="empty">There is none.</p>}
        {instances.length > 0 && (
          <table>
            <thead>
              <tr>
                <th>Instance</th>
                <th>State</th>
                <th>Agent</th>
                <th className="extra">Version</th>
                <th className="number">Since</th>
              </tr>
            </thead>
            <tbody>
              {instances.map((each) => (
                <tr key={each.id}>
                  <td title={each.id}>
                    {each.taskIds.length === 0 || frameworkId === null
                      ? shortId(each.id)
                      : each.taskIds.map((taskId) => (
                          <Link
                            key={taskId}
                            page={`tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(taskId)}`}
                          >
                            {shortId(each.id)}
                          </Link>
                        ))}
                  </td>
                  <td>
                    <State name={each.isHealthy === false ? "unhealthy" : each.state} />
                  </td>
                  <td>
                    {each.agentId === null ? (
                      "none yet"
                    ) : (
                      <Link page={`agents/${encodeURIComponent(each.agentId)}`}>{each.host}</Link>
                    )}
                  </td>
                  <td className="extra">{each.version === version ? "newest" : "older"}</td>
                  <td className="number">
                    <time title={day(each.since)}>{clock(each.since)}</time>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {notShown > 0 && <p className="aside">and {number(notShown)} more</p>}
      </div>
    </>
  );
}

/** The first part of its UUID tells it from the others. */
function shortId(id: string): string {
  return id.replace(/^.*instance-/, "").slice(0, 8);
}

function Versions({ service, isLive }: { readonly service: Service; readonly isLive: boolean }) {
  const { versions, version } = service;
  return (
    <>
      <h2 className="part">Versions</h2>
      <div className="scroll">
        <table>
          <thead>
            <tr>
              <th>Version</th>
              <th>Runs</th>
              <th className="number">Instances</th>
              <th className="number extra">CPUs</th>
              <th className="number extra">Memory</th>
              <th>
                <span className="unseen">Orders</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {versions.map((each) => (
              <tr key={each.version}>
                <td>
                  <time title={each.version}>{day(Date.parse(each.version))}</time>
                  {each.version === version && " (this one runs)"}
                </td>
                <td>
                  <code title={each.runs}>{each.runs}</code>
                </td>
                <td className="number">{number(each.wanted)}</td>
                <td className="number extra">{number(each.cpus)}</td>
                <td className="number extra">{memory(each.mem)}</td>
                <td className="number">
                  {isLive && each.version !== version && (
                    <UseVersion service={service} version={each.version} title="Use this one" />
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
