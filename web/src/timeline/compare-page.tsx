// The Compare page: what differs between an earlier point in time and the selected one.
import type { ReactNode } from "react";
import type { Comparison } from "../../../src/history/timeline/compare.ts";
import { useHistoryQuery, useView } from "../api/history.ts";
import { Diff } from "../components/diff.tsx";
import { Chip } from "../components/list-header.tsx";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { toYaml } from "../editor/to-yaml.ts";
import { formatCause, formatDateTime, formatNumber, formatTimestamp } from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { currentRecording } from "../recording.ts";
import { SubjectLink } from "./subject-link.tsx";
import { TimeField } from "./time-field.tsx";
import "./timeline.css";

type Row<Kind extends keyof Comparison> = Comparison[Kind]["rows"][number];

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const PRESETS = [
  [5 * MINUTE_MS, "5 minutes"],
  [HOUR_MS, "1 hour"],
  [24 * HOUR_MS, "1 day"],
] as const;

export function ComparePage() {
  const uiLocation = useUiLocation();
  const { at, query } = uiLocation;
  const { data: span, error } = useHistoryQuery("span", {}, false);
  if (span === null) return <Loading error={error} />;
  const to = Date.parse(at) || span.last.time;
  const requested = Date.parse(query.from ?? "") || to - HOUR_MS;
  const end = currentRecording()?.end ?? Math.max(span.last.time, to, Date.now());
  const from = new Date(Math.max(requested, span.first.time)).toISOString();
  const setFrom = (time: string): void => navigateTo({ ...uiLocation, query: { from: time } });
  return (
    <section className="compare">
      <header className="page-header">
        <h1>Compare</h1>
        <span className="muted">
          {formatDateTime(Date.parse(from))}
          {requested > end && " (after the end of the history)"}
          {requested < span.first.time && " (start of the history)"} →{" "}
          {at === "" ? "now" : formatDateTime(to)}
        </span>
      </header>
      <div className="compare-times">
        <TimeField
          label="From"
          selects="start"
          onTime={(time) => setFrom(time || new Date().toISOString())}
        />
        <TimeField
          label="To"
          selects="end"
          onTime={(time) => navigateTo({ ...uiLocation, at: time, query: { from } })}
        />
        <div>
          {PRESETS.map(([ms, title]) => (
            <Chip
              key={ms}
              onClick={() => setFrom(new Date((Date.parse(at) || Date.now()) - ms).toISOString())}
            >
              {title} earlier
            </Chip>
          ))}
        </div>
      </div>
      <Differences from={from} />
    </section>
  );
}

function Differences({ from }: { readonly from: string }) {
  const { data, error } = useView("compare", { from });
  if (data === null) return <Loading error={error} />;
  const { services, jobs, containers, tasks, volumes, secrets, agents, quotas, namespaces, tokens } = data;
  const all = [services, jobs, containers, tasks, volumes, secrets, agents, quotas, namespaces, tokens];
  const isSame = all.every(({ total }) => total === 0);
  return (
    <>
      <ErrorMessage error={error} />
      {isSame && <p className="empty">Nothing differs between these two points in time.</p>}
      <Card title="Services" changes={services} from={from} render={definitionChange} />
      <Card title="Jobs" changes={jobs} from={from} render={definitionChange} />
      <Card title="Docker containers" changes={containers} from={from} render={textChange} />
      <Card title="Tasks" changes={tasks} from={from} render={taskChange} />
      <Card title="Volumes" changes={volumes} from={from} render={textChange} />
      <Card title="Secrets" changes={secrets} from={from} render={textChange} />
      <Card title="Agents" changes={agents} from={from} render={textChange} />
      <Card title="Quotas and weights" changes={quotas} from={from} render={textChange} />
      <Card title="Namespaces" changes={namespaces} from={from} render={definitionChange} />
      <Card title="Tokens" changes={tokens} from={from} render={textChange} />
    </>
  );
}

interface CardProps<Each> {
  readonly title: string;
  readonly changes: { readonly total: number; readonly rows: readonly Each[] };
  readonly from: string;
  readonly render: (row: Each) => ReactNode;
}

function Card<Each extends Row<keyof Comparison>>({
  title,
  changes: { total, rows },
  from,
  render,
}: CardProps<Each>) {
  if (total === 0) return null;
  return (
    <article aria-label={title}>
      <h2>
        {title} <span className="muted">{formatNumber(total)}</span>
      </h2>
      <ul className="plain changes">
        {rows.map((row) => (
          <li key={`${row.subject.type} ${row.subject.id}`}>
            <span>
              <SubjectLink subject={row.subject} at={row.after ? undefined : from} />
            </span>
            <div>{render(row)}</div>
          </li>
        ))}
      </ul>
      {total > rows.length && (
        <p className="muted">{formatNumber(total - rows.length)} more are not shown.</p>
      )}
    </article>
  );
}

function ChangeLabel({ before, after }: Record<"before" | "after", unknown>) {
  if (before === null) return <span className="state success">added</span>;
  return after === null ? (
    <span className="state critical">removed</span>
  ) : (
    <span className="state warning">changed</span>
  );
}

function Authors({ changes }: Pick<Row<keyof Comparison>, "changes">) {
  return changes.map(({ index, action, by, wall }) => (
    <span key={`${index} ${action}`} className="cell-note">
      {action} by {by}, {formatTimestamp(wall)}
    </span>
  ));
}

function definitionChange({ subject, before, after, fields, changes }: Row<"services">) {
  const [old, next] = [before, after].map((each) => (each === null ? "" : toYaml(each)));
  return (
    <details open={fields.length > 0}>
      <summary>
        <ChangeLabel before={before} after={after} /> <span className="muted">{fields.join(", ")}</span>
        <Authors changes={changes} />
      </summary>
      {old === next ? (
        <p className="muted">Only values that you may not view have changed.</p>
      ) : (
        <Diff before={old ?? ""} after={next ?? ""} label={`Changes of ${subject.name}`} />
      )}
    </details>
  );
}

function taskChange({ before, after, started, ended }: Row<"tasks">) {
  const parts = [started > 0 && `${formatNumber(started)} new`, ended > 0 && `${formatNumber(ended)} ended`];
  return (
    <>
      {formatNumber(before)} → {formatNumber(after)} active{" "}
      <span className="muted">({parts.filter(Boolean).join(", ")})</span>
    </>
  );
}

function textChange({ before, after, changes }: Row<"agents">) {
  return (
    <>
      <ChangeLabel before={before} after={after} /> {formatCause([before, after].filter(Boolean).join(" → "))}
      <Authors changes={changes} />
    </>
  );
}
