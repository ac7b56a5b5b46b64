// Jobs: what runs and ends, when, and how it went. One of them with its runs.

import { useView } from "../api.ts";
import { amount, day, memory, moment, number, span } from "../format.ts";
import { Link } from "../link.tsx";
import { Facts, Loading, Problem, State } from "../parts.tsx";
import { usePlace } from "../place.ts";
import { type Column, Table } from "../table.tsx";
import { Causes } from "./diagnosis.tsx";
import { JobOrders } from "./service-orders.tsx";

interface JobRow {
  readonly id: string;
  readonly description: string;
  readonly state: string;
  readonly runs: string;
  readonly when: string;
  readonly active: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly lastRunAt: number | null;
  readonly cpus: number;
  readonly mem: number;
}

const JOBS: readonly Column<JobRow>[] = [
  {
    field: "id",
    title: "Job",
    width: 1.4,
    show: ({ id }) => <Link page={`jobs/${encodeURIComponent(id)}`}>{id}</Link>,
  },
  { field: "state", title: "Last run", show: ({ state }) => <State name={state} /> },
  {
    field: "when",
    title: "When",
    width: 1.3,
    isExtra: true,
    show: ({ when }) => when || "when it is asked for",
  },
  {
    field: "succeeded",
    title: "Succeeded",
    isNumber: true,
    width: 0.7,
    show: ({ succeeded }) => number(succeeded),
  },
  { field: "failed", title: "Failed", isNumber: true, width: 0.6, show: ({ failed }) => number(failed) },
  {
    field: "lastRunAt",
    title: "Ran",
    isNumber: true,
    isExtra: true,
    show: ({ lastRunAt }) => (lastRunAt === null ? "never" : <time>{moment(lastRunAt)}</time>),
  },
];

export function JobsPage() {
  return (
    <Table
      path="jobs"
      what="Jobs"
      columns={JOBS}
      keyOf={({ id }) => id}
      sort="id"
      states={["running", "waiting", "failed"]}
      none={
        <>
          There is no job yet. <code>npx tepui job run --name hello -- echo hello</code> makes one.
        </>
      }
    />
  );
}

interface Job extends JobRow {
  readonly frameworkId: string | null;
  readonly history: readonly Run[];
}

interface Run {
  readonly id: string;
  readonly state: string;
  readonly cause: string;
  readonly startedAt: number;
  readonly endedAt: number | null;
  readonly message: string | null;
  readonly wanted: number;
  readonly tasks: readonly { readonly id: string; readonly state: string; readonly host: string }[];
}

export function JobPage({ id }: { readonly id: string }) {
  const { at } = usePlace();
  const { data, error } = useView<Job>(`jobs/${encodeURIComponent(id)}`, { at }, at === "");
  if (data === null) return <Loading error={error} />;
  const { state, description, runs, when, cpus, mem, succeeded, failed, history, frameworkId } = data;
  const running = history.filter(({ endedAt }) => endedAt === null).map((run) => run.id);
  return (
    <section>
      <header className="one-head">
        <h1>{id}</h1>
        <State name={state} />
        {at === "" && <JobOrders id={id} running={running} />}
      </header>
      <Problem error={error} />
      <Causes name={id} frameworkId={frameworkId} />
      <div className="cards">
        <article>
          <h2>What it runs</h2>
          <Facts
            facts={[
              ...(description === "" ? [] : [["About", description] as const]),
              ["Runs", <code key="runs">{runs}</code>],
              ["When", when || "when it is asked for"],
              ["Each task has", `${amount("cpus", cpus)}, ${memory(mem)}`],
            ]}
          />
        </article>
        <article>
          <h2>So far</h2>
          <ul className="counts">
            <li>
              <strong>{number(succeeded)}</strong> <State name="succeeded" />
            </li>
            <li>
              <strong>{number(failed)}</strong> <State name="failed" />
            </li>
          </ul>
        </article>
      </div>
      <h2 className="part">Runs</h2>
      <div className="scroll">
        {history.length === 0 && <p className="empty">It has not run yet.</p>}
        {history.length > 0 && <Runs history={history} frameworkId={frameworkId} />}
      </div>
    </section>
  );
}

const CAUSES: Readonly<Record<string, string>> = {
  request: "asked for",
  schedule: "its time had come",
  dependencies: "others had succeeded",
};

function Runs({ history, frameworkId }: Pick<Job, "history" | "frameworkId">) {
  return (
    <table>
      <thead>
        <tr>
          <th>Begun</th>
          <th>State</th>
          <th>Took</th>
          <th className="extra">Because</th>
          <th>Tasks</th>
        </tr>
      </thead>
      <tbody>
        {history.map(({ id, state, startedAt, endedAt, cause, tasks, message }) => (
          <tr key={id}>
            <td>
              <time>{day(startedAt)}</time>
            </td>
            <td>
              <State name={state} />
              {message !== null && <span className="aside"> {message}</span>}
            </td>
            <td>{endedAt === null ? "" : span(endedAt - startedAt)}</td>
            <td className="extra">{CAUSES[cause] ?? cause}</td>
            <td>
              {tasks.map((task) => (
                <Link
                  key={task.id}
                  className="chip"
                  page={`tasks/${encodeURIComponent(frameworkId ?? "")}/${encodeURIComponent(task.id)}`}
                >
                  {task.host}
                </Link>
              ))}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
