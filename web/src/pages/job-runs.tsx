// The runs of a job: the counts of their tasks, and the failed tasks of one run.
import type { FormEvent } from "react";
import type { JobDetail } from "../../../src/history/views/jobs.ts";
import type { TaskExit } from "../../../src/kernel/declarations/launch-failure.ts";
import { CancelRun, RetryAction } from "../actions/service-actions.tsx";
import { Link } from "../components/link.tsx";
import { StateLabel } from "../components/status.tsx";
import {
  formatDateTime,
  formatDuration,
  formatNumber,
  formatPeakMemory,
  formatState,
  formatTimestamp,
} from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";
import "./job-runs.css";

type Run = JobDetail["history"][number];

const COUNTS = [
  ["waiting", "Waiting"],
  ["running", "Running"],
  ["succeeded", "Succeeded"],
  ["failed", "Failed"],
] as const;

const TRIGGER_LABELS: Readonly<Record<string, string>> = {
  request: "manual",
  schedule: "schedule",
  dependencies: "dependencies succeeded",
};

/** The active runs that a change of the job has not reached. */
export function OutdatedRuns({ history }: { readonly history: readonly Run[] }) {
  const { page } = useUiLocation();
  const outdated = history.filter(({ outdatedFields }) => outdatedFields.length > 0);
  const first = outdated.find(({ state }) => state !== "running") ?? outdated[0];
  if (first === undefined) return null;
  return (
    <p className="notice">
      The {first.state} run{" "}
      <Link page={page} query={{ run: first.id }}>
        {first.id}
      </Link>{" "}
      keeps its own request, which differs from the job's current definition in{" "}
      <strong>{first.outdatedFields.join(", ")}</strong>.
      {outdated.length > 1 && ` ${formatNumber(outdated.length)} active runs differ in all.`} To use the
      current definition, stop the run and start a new one.
    </p>
  );
}

/** The run in the URL, or else the latest one. */
export function SelectedRun({
  jobId,
  history,
}: {
  readonly jobId: string;
  readonly history: readonly Run[];
}) {
  const { at, page, query } = useUiLocation();
  const run = history.find(({ id }) => id === query.run) ?? history[0];
  if (run === undefined) return null;
  const { id, counts, state } = run;
  const isRetriable = counts.failed > 0 || state === "failed" || state === "stopped";
  return (
    <article className="job-run" aria-label="Run">
      <header>
        <h2>
          {run === history[0] ? "Latest run" : "Run"} <code>{id}</code>
        </h2>
        <Link page={page} query={{ show: "logs", run: id, ...(counts.failed > 0 && { failed: "true" }) }}>
          View its logs
        </Link>
        {at === "" && <RetryAction id={jobId} runId={id} isAvailable={isRetriable} />}
        {at === "" && (
          <CancelRun
            key={id}
            id={jobId}
            runId={id}
            owner={run.owner ?? null}
            verb="Stop"
            isAvailable={run.endedAt === null}
          />
        )}
      </header>
      <dl>
        {[...COUNTS, ...(counts.stopped > 0 ? [["stopped", "Stopped"] as const] : [])].map(
          ([name, title]) => (
            <div key={name} className={counts[name] > 0 ? name : undefined}>
              <dt>{title}</dt>
              <dd>{formatNumber(counts[name])}</dd>
            </div>
          ),
        )}
      </dl>
      {counts.failed > 0 && run.wanted > 1 && <Failures run={run} />}
    </article>
  );
}

function Failures({ run: { id, counts, failedIndices, failures, wanted } }: { readonly run: Run }) {
  const { at, page } = useUiLocation();
  const logsOf = (index: string) => ({ show: "logs", run: id, index });
  const openLogs = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const index = Number(new FormData(event.currentTarget).get("index"));
    navigateTo({ page, at, query: logsOf(`${index}`) });
  };
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard */}
      <p className="failed-indices" tabIndex={0}>
        Failed indices: {failedIndices.replaceAll(",", ", ")}
      </p>
      <div className="scroll">
        <table aria-label="Failed tasks">
          <thead>
            <tr>
              <th>Index</th>
              <th>Reason</th>
              <ExitHeaders />
              <th className="optional">Host</th>
              <th>Output</th>
            </tr>
          </thead>
          <tbody>
            {failures.map(({ index, state, host, agentName, message, ...exit }) => (
              <tr key={index}>
                <td>{index}</td>
                <td className="wrapped">{message ?? formatState(state)}</td>
                <ExitCells exit={exit} />
                <td className="optional">{agentName ?? host}</td>
                <td>
                  <Link page={page} query={logsOf(`${index}`)}>
                    Logs<span className="visually-hidden"> of task {index}</span>
                  </Link>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {counts.failed > failures.length && (
        <form onSubmit={openLogs}>
          <label>
            {formatNumber(counts.failed - failures.length)} more have failed. Index{" "}
            <input name="index" type="number" min={0} max={wanted - 1} required />
          </label>
          <button type="submit">Show logs</button>
        </form>
      )}
    </>
  );
}

export function RunTable({ history }: { readonly history: readonly Run[] }) {
  const { page } = useUiLocation();
  return (
    <table className="job-runs">
      <thead>
        <tr>
          <th>Started</th>
          <th>State</th>
          {COUNTS.map(([name, title]) => (
            <th key={name} className="number">
              {title}
            </th>
          ))}
          <ExitHeaders />
          <th className="optional">Duration</th>
          <th className="optional">Trigger</th>
        </tr>
      </thead>
      <tbody>
        {history.map(({ id, state, startedAt, endedAt, cause, counts, message, ...exit }) => (
          <tr key={id}>
            <td>
              <Link page={page} query={{ run: id }}>
                <time title={formatDateTime(startedAt)}>{formatTimestamp(startedAt)}</time>
              </Link>
            </td>
            <td className="wrapped">
              <StateLabel name={state} />
              {message !== null && <span className="muted"> {message.replace(`${state} `, "")}</span>}
            </td>
            {COUNTS.map(([name]) => (
              <td key={name} className="number">
                {formatNumber(counts[name])}
              </td>
            ))}
            <ExitCells exit={exit} />
            <td className="optional">{endedAt === null ? "" : formatDuration(endedAt - startedAt)}</td>
            <td className="optional">{TRIGGER_LABELS[cause] ?? cause}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function ExitHeaders() {
  return (
    <>
      <th className="number optional">Exit code</th>
      <th className="number optional">Peak memory</th>
    </>
  );
}

function ExitCells({ exit }: { readonly exit: TaskExit }) {
  return (
    <>
      <td className="number optional">{exit.exitCode ?? "–"}</td>
      <td className="number optional">{formatPeakMemory(exit.peakMemoryBytes)}</td>
    </>
  );
}
