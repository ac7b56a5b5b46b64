// Explains why a workload is pending: its request against the agents' resources, its DRF order, and the allocator's verdict per agent.

import { type FormEvent, useState } from "react";
import { useView } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { Meter } from "../components/meter.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import {
  formatCause,
  formatNumber,
  formatPercent,
  formatQuantity,
  formatResource,
  formatResourceName,
  formatState,
} from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { CauseNotices, Details, SkipNotices, WhatChanged } from "./diagnosis.tsx";
import { QueueTable } from "./queue.tsx";
import { WhatIf } from "./what-if.tsx";

type Resources = Readonly<Record<string, number>>;

type Role = NonNullable<Report["roles"]>[number];

type Verdict = keyof Report["counts"];

/** With `brief=true`. `of` is the service or job that the report is about. */
type Report = Extract<View<"why">[number], { counts: object }> & { readonly of?: string };

export function ExplainPage({ subject }: { readonly subject: string }) {
  const { query } = useUiLocation();
  const { needs = "", of = "" } = query;
  return (
    <section>
      {subject === "" ? <QueueTable /> : <Reports subject={subject} needs={needs} of={of} />}
      <ExplainForm subject={subject} needs={needs} />
    </section>
  );
}

function ExplainForm({ subject, needs }: { readonly subject: string; readonly needs: string }) {
  const uiLocation = useUiLocation();
  const [name, setName] = useState(subject);
  const [resources, setResources] = useState(needs);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    navigateTo({
      ...uiLocation,
      page: `why/${encodeURIComponent(name.trim())}`,
      query: { needs: resources.trim() },
    });
  };
  return (
    <form className="inline-form" onSubmit={submit}>
      <h2>Explain a scheduling decision</h2>
      <label>
        Service, job, task, framework or role
        <input value={name} onChange={(event) => setName(event.target.value)} required />
      </label>
      <label>
        Requested resources (optional)
        <input
          value={resources}
          placeholder="cpus:1;mem:128"
          onChange={(event) => setResources(event.target.value)}
        />
      </label>
      <button type="submit">Explain</button>
    </form>
  );
}

interface ReportsProps {
  readonly subject: string;
  readonly needs: string;
  /** The name of the workload, for a framework that runs several. */
  readonly of: string;
}

function Reports({ subject, needs, of }: ReportsProps) {
  const { data, error } = useView("why", { subject, needs, brief: "true" });
  const diagnosesView = useView("diagnoses", { search: subject });
  const diagnoses = diagnosesView.data?.diagnoses ?? [];
  if (diagnoses.length > 0)
    return diagnoses.map(({ name, summary, causes, skips }) => (
      <div className="report" key={summary}>
        <header className="page-header">
          <h1>{summary}</h1>
        </header>
        <CauseNotices causes={causes} />
        <SkipNotices skips={skips} />
        <WhatChanged name={name} causes={causes} />
      </div>
    ));
  if (data === null) return <Loading error={error} />;
  return (
    <>
      <ErrorMessage error={error} />
      {(data as readonly Report[]).map((report) => (
        <ReportSection
          key={`${report.framework.id} ${report.task?.id ?? ""}`}
          report={report}
          of={report.of ?? of}
        />
      ))}
      <WhatIf
        roles={[...new Set(data.flatMap(({ roles }) => roles?.map(({ role }) => role) ?? []))]}
        key={subject}
      />
    </>
  );
}

function ReportSection({ report, of }: { readonly report: Report; readonly of: string }) {
  const { framework, task, needs, reason, roles, agents } = report;
  const name = of !== "" ? of : (task?.id ?? framework.name.replace(/^run /, ""));
  return (
    <div className="report">
      <header className="page-header">
        <h1>{name}</h1>
        <StateLabel name={task?.state ?? framework.state} />
        <Link page={`frameworks/${encodeURIComponent(framework.id)}`} className="muted">
          {framework.name}
        </Link>
      </header>
      <p className="headline sentence">{headline(report)}</p>
      {task?.kill && <p className="sentence">Cause: {task.kill.text}.</p>}
      {task === null ? (
        <Details lines={report.preemption ?? []} />
      ) : (
        report.preemption?.map((line) => <p key={line}>{line}</p>)
      )}
      <div className="cards">
        {Object.keys(needs).length > 0 && (
          <article className="wide">
            <h2>Requested and available resources</h2>
            <Comparison
              needs={needs}
              agents={agents}
              bottleneck={reason !== null && "resource" in reason ? reason.resource : undefined}
            />
          </article>
        )}
        {roles?.some(({ levels }) => levels.length > 0) === true && (
          <article className="wide">
            <h2>Allocation order</h2>
            {roles.map((role) => (
              <AllocationOrder key={role.role} role={role} />
            ))}
          </article>
        )}
        <article className="wide">
          <h2>Allocator decisions by agent</h2>
          <VerdictCounts counts={report.counts} listed={agents.length} />
          <ul className="plain verdicts">
            {agents.map(({ id, host, verdict, text }) => (
              <li key={id} className={verdict}>
                <Link page={`agents/${encodeURIComponent(id)}`}>{host}</Link> <span>{text}</span>
              </li>
            ))}
          </ul>
        </article>
      </div>
    </div>
  );
}

/** Summarizes the report in one sentence. */
function headline({ framework, task, reason, roles, needs, counts }: Report): string {
  if (task !== null && task.state !== "TASK_STAGING")
    return `Not pending: the task is ${formatState(task.state)}${task.hostname === null ? "" : ` on ${task.agentName ?? task.hostname}`}.`;
  if (framework.state === "completed") return "The framework has completed and no longer receives offers.";
  if (framework.state !== "connected")
    return "The framework is disconnected and receives no offers until it reconnects.";
  if (reason !== null && reason.kind !== "waiting-for-offer") return `${formatCause(reason.text)}.`;
  if (roles?.every(({ status }) => status === "suppressed") === true)
    return "Not pending: the framework has suppressed offers.";
  if ((counts.outranked ?? 0) > 0)
    return "Other frameworks have lower shares and receive offers first; increase the role's weight, or set a quota.";
  const hasRequest = Object.keys(needs).length > 0;
  return `The framework receives offers in allocation order.${hasRequest ? "" : " It has not declared a resource request."}`;
}

interface ComparisonProps {
  readonly needs: Resources;
  readonly agents: Report["agents"];
  readonly bottleneck: string | undefined;
}

const AGENT_BARS_MAX = 4;

/** Draws the request and the agents on one scale per resource, so that an oversized request is obvious. */
function Comparison({ needs, agents, bottleneck }: ComparisonProps) {
  const names = Object.keys(needs).sort((a, b) => Number(b === bottleneck) - Number(a === bottleneck));
  return names.map((name) => {
    const requested = needs[name] ?? 0;
    const scale = agents.reduce((max, { total }) => Math.max(max, total[name] ?? 0), requested);
    return (
      <div className="comparison" key={name}>
        <div className="bar requested">
          <span className="bar-label">Requested</span>
          <Meter label={`Requested: ${formatResource(name, requested)}`} parts={[requested]} total={scale} />
          <span className="bar-value">
            <strong>{formatResource(name, requested)}</strong>
          </span>
        </div>
        {agents.slice(0, AGENT_BARS_MAX).map(({ id, host, free, total }) => {
          const capacity = total[name] ?? 0;
          const text = `${formatQuantity(name, capacity)} total, ${formatQuantity(name, free[name] ?? 0)} free`;
          return (
            <div className="bar" key={id}>
              <span className="bar-label">{host}</span>
              <Meter
                label={`${host} has ${text}`}
                parts={[capacity - (free[name] ?? 0), free[name] ?? 0]}
                total={scale}
              />
              <span className="bar-value">{text}</span>
            </div>
          );
        })}
        {agents.length === 0 && <p className="muted">No agent has {formatResourceName(name)}.</p>}
      </div>
    );
  });
}

function AllocationOrder({ role: { role, status, levels } }: { readonly role: Role }) {
  if (levels.length === 0)
    return (
      <p>
        Role {role}: {status === "suppressed" ? "offers are suppressed" : "not requesting offers"}.
      </p>
    );
  const contested = levels.filter(({ of }) => of > 1);
  if (contested.length === 0) return <p>Role {role}: no other framework is requesting offers.</p>;
  return contested.map(({ name, position, of, ahead, own }) => {
    const items = [...ahead, own];
    const largestShare = items.reduce((max, { weightedShare }) => Math.max(max, weightedShare), 0.01);
    return (
      <div key={name}>
        <p>
          {name} is {position === null ? "chosen at random among" : `in position ${position} of`} {of}
          {ahead.length > 0 && "; lower shares receive offers first"}.
        </p>
        {ahead.length > 0 &&
          items.slice(-6).map(({ name: competitor, weightedShare }) => (
            <div className={competitor === name ? "bar highlighted" : "bar"} key={competitor}>
              <span className="bar-label">{competitor}</span>
              <Meter
                label={`${competitor}: ${formatPercent(weightedShare)}`}
                parts={[weightedShare]}
                total={largestShare}
              />
              <span className="bar-value">{formatPercent(weightedShare)}</span>
            </div>
          ))}
      </div>
    );
  });
}

const VERDICT_LABELS: Readonly<Record<Verdict, string>> = {
  offered: "next to be offered",
  outranked: "offered to other frameworks first",
  refused: "filtered out",
  closed: "with nothing to offer",
  "not-competing": "not considered",
};

function VerdictCounts({ counts, listed }: { readonly counts: Report["counts"]; readonly listed: number }) {
  const items = Object.entries(counts).map(([verdict, count]) => [verdict as Verdict, count ?? 0] as const);
  const total = items.reduce((sum, [, count]) => sum + count, 0);
  if (total <= listed) return null;
  return (
    <p className="muted">
      {formatNumber(total)} agents:{" "}
      {items.map(([verdict, count]) => `${formatNumber(count)} ${VERDICT_LABELS[verdict]}`).join(", ")}.
      Closest matches:
    </p>
  );
}
