// The last hour again under other weights and quotas: each role's share and its waiting tasks, before and after.
import { type FormEvent, useState } from "react";
import { reasonOf } from "../actions/pass.ts";
import { ask } from "../api.ts";
import { number, percent, span } from "../format.ts";

interface Curves {
  readonly started: number;
  readonly waiting: number;
  readonly meanWaitMs: number | null;
  readonly meanShare: number;
  readonly shares: readonly number[];
  readonly waitingTasks: readonly number[];
}

interface Report {
  readonly from: number;
  readonly until: number;
  readonly roles: readonly { readonly role: string; readonly before: Curves; readonly after: Curves }[];
}

interface Rule {
  readonly weight: string;
  /** Of CPUs. */
  readonly least: string;
  readonly most: string;
}

const NO_RULE: Rule = { weight: "", least: "", most: "" };

/** What can be set of a role, and how it is called. */
const FIELDS = [
  ["weight", "Weight"],
  ["least", "CPUs guaranteed"],
  ["most", "CPUs at most"],
] as const;

/** @param roles those that it is about, which are offered first */
export function WhatIf({ roles }: { readonly roles: readonly string[] }) {
  const [rules, setRules] = useState<Readonly<Record<string, Rule>>>(
    Object.fromEntries(roles.map((role) => [role, NO_RULE])),
  );
  const [report, setReport] = useState<Report | string | null>(null);
  const [isWorking, setWorking] = useState(false);
  const change = (role: string, part: Partial<Rule>): void =>
    setRules({ ...rules, [role]: { ...(rules[role] ?? NO_RULE), ...part } });
  const run = async (event: FormEvent): Promise<void> => {
    event.preventDefault();
    setWorking(true);
    const answer = await ask<Report>("whatif", queryOf(rules)).catch(reasonOf);
    setWorking(false);
    setReport(answer);
  };
  return (
    <article className="whatif">
      <h2>What if the rules were others?</h2>
      <p className="aside">
        The last hour is lived through again with what you set here. Nothing changes in the cluster.
      </p>
      <form onSubmit={(event) => void run(event)}>
        <Rules rules={rules} change={change} />
        <div className="ask">
          <AnotherRole add={(role) => change(role, {})} />
          <button type="submit" className="main" disabled={isWorking}>
            {isWorking ? "Working it out …" : "Show before and after"}
          </button>
        </div>
      </form>
      <div role="status">
        {typeof report === "string" && <p className="problem">{report}</p>}
        {report !== null && typeof report === "object" && <Pictures report={report} />}
      </div>
    </article>
  );
}

interface RulesProps {
  readonly rules: Readonly<Record<string, Rule>>;
  readonly change: (role: string, part: Partial<Rule>) => void;
}

function Rules({ rules, change }: RulesProps) {
  return (
    <table>
      <thead>
        <tr>
          <th>Role</th>
          {FIELDS.map(([field, title]) => (
            <th key={field}>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {Object.entries(rules).map(([role, rule]) => (
          <tr key={role}>
            <th scope="row">{role}</th>
            {FIELDS.map(([field, title]) => (
              <td key={field}>
                <input
                  type="number"
                  min="0"
                  step="any"
                  placeholder="as it is"
                  aria-label={`${title} of ${role}`}
                  value={rule[field]}
                  onChange={(event) => change(role, { [field]: event.target.value })}
                />
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function AnotherRole({ add }: { readonly add: (role: string) => void }) {
  const [name, setName] = useState("");
  return (
    <>
      <input
        aria-label="Another role"
        placeholder="Another role"
        value={name}
        onChange={(event) => setName(event.target.value)}
      />
      <button
        type="button"
        disabled={name.trim() === ""}
        onClick={() => {
          add(name.trim());
          setName("");
        }}
      >
        Add
      </button>
    </>
  );
}

function queryOf(rules: Readonly<Record<string, Rule>>): Readonly<Record<string, string>> {
  const all = Object.entries(rules);
  const weights = all.flatMap(([role, { weight }]) => (weight === "" ? [] : [`${role}:${weight}`]));
  const quotas = all.flatMap(([role, { least, most }]) =>
    least + most === "" ? [] : [`${role} cpus:${least}/${most}`],
  );
  return { weights: weights.join(","), quotas: quotas.join(",") };
}

function Pictures({ report: { roles, from, until } }: { readonly report: Report }) {
  const most = roles
    .flatMap((each) => [...each.before.waitingTasks, ...each.after.waitingTasks])
    .reduce((max, count) => Math.max(max, count), 1);
  return (
    <div className="scroll">
      <table className="pictures">
        <thead>
          <tr>
            <th>The last {span(until - from)}</th>
            <th>Share, before and after</th>
            <th>Tasks that wait</th>
            <th>Waited, on average</th>
          </tr>
        </thead>
        <tbody>
          {roles.map(({ role, before, after }) => (
            <tr key={role}>
              <th scope="row">{role}</th>
              <td>
                <Lines label={`Share of ${role}`} before={before.shares} after={after.shares} most={1} />
                {percent(before.meanShare)} → <strong>{percent(after.meanShare)}</strong>
              </td>
              <td>
                <Lines
                  label={`Waiting tasks of ${role}`}
                  before={before.waitingTasks}
                  after={after.waitingTasks}
                  most={most}
                />
                {number(before.waiting)} → <strong>{number(after.waiting)}</strong> at the end
              </td>
              <td>
                {wait(before)} → <strong>{wait(after)}</strong>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function wait({ meanWaitMs }: Curves): string {
  return meanWaitMs === null ? "nobody" : span(meanWaitMs);
}

interface LinesProps {
  readonly label: string;
  readonly before: readonly number[];
  readonly after: readonly number[];
  readonly most: number;
}

function Lines({ label, before, after, most }: LinesProps) {
  return (
    <svg className="curves" viewBox="0 0 200 40" preserveAspectRatio="none" role="img" aria-label={label}>
      <polyline className="before" points={points(before, most)} />
      <polyline className="after" points={points(after, most)} />
    </svg>
  );
}

function points(values: readonly number[], most: number): string {
  const step = 200 / Math.max(1, values.length - 1);
  return values
    .map((value, i) => `${(i * step).toFixed(1)},${(39 - (38 * value) / most).toFixed(1)}`)
    .join(" ");
}
