// Why something waits: what it needs against what there is, the allocator's own reasons, and what other rules would change.

import { type FormEvent, useState } from "react";
import { useView } from "../api.ts";
import { amount, amounts, bare, number, percent, resourceName, stateName } from "../format.ts";
import { Link } from "../link.tsx";
import { Loading, Meter, Problem, type Room, roomText, State } from "../parts.tsx";
import { go, usePlace } from "../place.ts";
import type { Diagnosis } from "./diagnosis.tsx";
import { type Waiting, WaitingRows } from "./waiting.tsx";
import { WhatIf } from "./whatif.tsx";

type Needs = Readonly<Record<string, number>>;

interface Standing {
  readonly name: string;
  readonly weightedShare: number;
}

interface Role {
  readonly role: string;
  readonly status: "competes" | "suppressed" | "left" | "inactive";
  readonly levels: readonly {
    readonly name: string;
    readonly position: number | null;
    readonly of: number;
    readonly ahead: readonly Standing[];
    readonly own: Standing;
  }[];
}

type Verdict = "offered" | "outranked" | "refused" | "closed" | "not-competing";

interface Report {
  /** The service or job that it is about. */
  readonly of?: string;
  readonly framework: { readonly id: string; readonly name: string; readonly state: string };
  readonly task: { readonly id: string; readonly state: string; readonly hostname: string | null } | null;
  readonly needs: Needs;
  readonly room: Room | null;
  readonly roles: readonly Role[] | null;
  readonly counts: Readonly<Partial<Record<Verdict, number>>>;
  readonly agents: readonly {
    readonly id: string;
    readonly host: string;
    readonly verdict: Verdict;
    readonly text: string;
    readonly free: Needs;
    readonly total: Needs;
  }[];
}

export function WhyPage({ subject }: { readonly subject: string }) {
  const { at, query } = usePlace();
  const { needs = "", of = "" } = query;
  return (
    <section>
      {subject === "" ? <AllThatWait at={at} /> : <Reports subject={subject} needs={needs} of={of} at={at} />}
      <Question subject={subject} needs={needs} />
    </section>
  );
}

function AllThatWait({ at }: { readonly at: string }) {
  const { data, error } = useView<Waiting>("waiting", { at }, at === "");
  return (
    <>
      <header className="list-head">
        <h1>Waiting</h1>
        <span className="count">{data === null ? "" : number(data.total)}</span>
      </header>
      <Problem error={error} />
      {data?.total === 0 && (
        <article>
          <p className="empty">Nobody waits for room.</p>
        </article>
      )}
      {data !== null && data.total > 0 && (
        <article>
          <WaitingRows rows={data.rows} />
          {data.total > data.rows.length && (
            <p className="aside">and {number(data.total - data.rows.length)} more</p>
          )}
        </article>
      )}
    </>
  );
}

function Question({ subject, needs }: { readonly subject: string; readonly needs: string }) {
  const place = usePlace();
  const [name, setName] = useState(subject);
  const [wanted, setWanted] = useState(needs);
  const ask = (event: FormEvent): void => {
    event.preventDefault();
    go({ ...place, page: `why/${encodeURIComponent(name.trim())}`, query: { needs: wanted.trim() } });
  };
  return (
    <form className="ask" onSubmit={ask}>
      <h2>Ask about another</h2>
      <label>
        Service, job, task, framework or role
        <input value={name} onChange={(event) => setName(event.target.value)} required />
      </label>
      <label>
        What it needs, if you know
        <input
          value={wanted}
          placeholder="cpus:1;mem:128"
          onChange={(event) => setWanted(event.target.value)}
        />
      </label>
      <button type="submit">Ask</button>
    </form>
  );
}

interface ReportsProps {
  readonly subject: string;
  readonly needs: string;
  /** What it is about where a framework keeps many things. */
  readonly of: string;
  readonly at: string;
}

function Reports({ subject, needs, of, at }: ReportsProps) {
  const { data, error } = useView<Report[]>("why", { subject, needs, at, brief: "true" }, at === "");
  const diagnosed = useView<{ diagnoses: readonly Diagnosis[] }>(
    "diagnoses",
    { search: subject, at },
    at === "",
  );
  const diagnoses = diagnosed.data?.diagnoses ?? [];
  if (diagnoses.length > 0)
    return diagnoses.map(({ summary, causes }) => (
      <div className="report" key={summary}>
        <h1>{summary}</h1>
        {causes.map(({ kind, label, text }) => (
          <p className="answer" key={kind}>
            {label}: {text}
          </p>
        ))}
      </div>
    ));
  if (data === null) return <Loading error={error} />;
  return (
    <>
      <Problem error={error} />
      {data.map((report) => (
        <OneReport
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

function OneReport({ report, of }: { readonly report: Report; readonly of: string }) {
  const { framework, task, needs, room, roles, agents } = report;
  const name = of !== "" ? of : (task?.id ?? framework.name.replace(/^run /, ""));
  return (
    <div className="report">
      <header className="one-head">
        <h1>{name}</h1>
        <State name={task?.state ?? framework.state} />
        <Link page={`frameworks/${encodeURIComponent(framework.id)}`} className="aside">
          {framework.name}
        </Link>
      </header>
      <p className="answer">{headline(report)}</p>
      <ul className="remedies">
        {remedies(report).map((remedy) => (
          <li key={remedy}>{remedy}</li>
        ))}
      </ul>
      <div className="cards">
        {Object.keys(needs).length > 0 && (
          <article className="wide">
            <h2>What it asks for, and what there is</h2>
            <Comparison needs={needs} agents={agents} room={room} />
          </article>
        )}
        {roles?.some(({ levels }) => levels.length > 0) === true && (
          <article className="wide">
            <h2>Its turn</h2>
            {roles.map((role) => (
              <Turn key={role.role} role={role} />
            ))}
          </article>
        )}
        <article className="wide">
          <h2>What the allocator says of each agent</h2>
          <Counts counts={report.counts} shown={agents.length} />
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

/** The answer in one sentence. */
function headline({ framework, task, room, roles, needs }: Report): string {
  if (task !== null && task.state !== "TASK_STAGING")
    return `It does not wait: it is ${stateName(task.state)}${task.hostname === null ? "" : ` on ${task.hostname}`}.`;
  if (framework.state === "completed") return "It has ended, and gets no offers any more.";
  if (framework.state !== "connected")
    return "Its framework is not connected, and gets no offers until it is.";
  if (roles?.every(({ status }) => status === "suppressed") === true)
    return "It does not wait: its framework wants no offers at the moment.";
  if (room === null || (Object.keys(needs).length === 0 && room.kind === "free"))
    return "It gets offers in its turn; what it needs it has not said.";
  return roomText(room, Object.keys(needs).length > 0);
}

/** What would have to change. */
function remedies({ framework, task, room, needs, counts }: Report): readonly string[] {
  if (framework.state !== "connected" || task !== null || room === null) return [];
  switch (room.kind) {
    case "no-agents":
      return ["Start an agent."];
    case "too-large":
      return [
        `Let it ask for at most ${amount(room.name, room.largest)}, or`,
        `add an agent with at least ${amount(room.name, room.wanted)}.`,
      ];
    case "nowhere-together":
      return [`Add an agent that has ${amounts(needs)}, or let it ask for less.`];
    case "full":
      return ["Wait until something ends there, end something, or add an agent."];
    case "free":
      return (counts.outranked ?? 0) > 0
        ? ["Others come first by their shares: a larger weight for its role, or a quota, would change that."]
        : [];
  }
}

interface ComparisonProps {
  readonly needs: Needs;
  readonly agents: Report["agents"];
  readonly room: Room | null;
}

const BARS = 4;

/** All on one scale for each resource, so that "much too large" is seen and not read. */
function Comparison({ needs, agents, room }: ComparisonProps) {
  const tight = room?.kind === "too-large" ? room.name : null;
  const names = Object.keys(needs).sort((a, b) => Number(b === tight) - Number(a === tight));
  return names.map((name) => {
    const wanted = needs[name] ?? 0;
    const scale = agents.reduce((max, { total }) => Math.max(max, total[name] ?? 0), wanted);
    return (
      <div className="comparison" key={name}>
        <div className="bar wanted">
          <span className="bar-label">asks for</span>
          <Meter label={`It asks for ${amount(name, wanted)}`} parts={[wanted]} total={scale} />
          <span className="bar-words">
            <strong>{amount(name, wanted)}</strong>
          </span>
        </div>
        {agents.slice(0, BARS).map(({ id, host, free, total }) => {
          const all = total[name] ?? 0;
          const words = `${bare(name, all)}, ${bare(name, free[name] ?? 0)} free`;
          return (
            <div className="bar" key={id}>
              <span className="bar-label">{host}</span>
              <Meter
                label={`${host} has ${words}`}
                parts={[all - (free[name] ?? 0), free[name] ?? 0]}
                total={scale}
              />
              <span className="bar-words">{words}</span>
            </div>
          );
        })}
        {agents.length === 0 && <p className="aside">No agent has {resourceName(name)}.</p>}
      </div>
    );
  });
}

function Turn({ role: { role, status, levels } }: { readonly role: Role }) {
  const own = levels.at(-1);
  if (own === undefined)
    return (
      <p>
        Role {role}: {status === "suppressed" ? "it wants no offers" : "it does not compete"}.
      </p>
    );
  const choices = levels.filter(({ of }) => of > 1);
  if (choices.length === 0) return <p>Role {role}: nobody else asks for offers.</p>;
  return choices.map(({ name, position, of, ahead, own: mine }) => {
    const all = [...ahead, mine];
    const most = all.reduce((max, { weightedShare }) => Math.max(max, weightedShare), 0.01);
    return (
      <div className="turn" key={name}>
        <p>
          {name} is {position === null ? "drawn by lot among" : `number ${position} of`} {of}
          {ahead.length > 0 && ": those with smaller shares come first"}.
        </p>
        {ahead.length > 0 &&
          all.slice(-6).map(({ name: each, weightedShare }) => (
            <div className={each === name ? "bar mine" : "bar"} key={each}>
              <span className="bar-label">{each}</span>
              <Meter label={`${each}: ${percent(weightedShare)}`} parts={[weightedShare]} total={most} />
              <span className="bar-words">{percent(weightedShare)}</span>
            </div>
          ))}
      </div>
    );
  });
}

const VERDICTS: Readonly<Record<Verdict, string>> = {
  offered: "would be offered next",
  outranked: "go to others first",
  refused: "are kept from it",
  closed: "have nothing to offer it",
  "not-competing": "do not matter now",
};

function Counts({ counts, shown }: { readonly counts: Report["counts"]; readonly shown: number }) {
  const all = Object.entries(counts).map(([verdict, count]) => [verdict as Verdict, count ?? 0] as const);
  const total = all.reduce((sum, [, count]) => sum + count, 0);
  if (total <= shown) return null;
  return (
    <p className="aside">
      Of {number(total)} agents{" "}
      {all.map(([verdict, count]) => `${number(count)} ${VERDICTS[verdict]}`).join(", ")}. These come closest:
    </p>
  );
}
