// Simulates the last hour with different weights, quotas or preemption, and compares each role's share and pending tasks with the baseline.
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { fetchView } from "../api/history.ts";
import { useIsMember } from "../api/identity.ts";
import type { View } from "../api/views.ts";
import { formatDuration, formatNumber, formatPercent } from "../format.ts";

type Report = View<"whatif">;
type RoleStats = Report["roles"][number]["before"];

interface RolePolicy {
  readonly weight: string;
  /** The CPU quota. */
  readonly guarantee: string;
  readonly limit: string;
}

const UNCHANGED: RolePolicy = { weight: "", guarantee: "", limit: "" };

/** The editable fields of a role, with their labels. */
const FIELDS = [
  ["weight", "Weight"],
  ["guarantee", "CPU guarantee"],
  ["limit", "CPU limit"],
] as const;

/** @param roles the roles that the form lists initially */
export function WhatIf({ roles }: { readonly roles: readonly string[] }) {
  const [policies, setPolicies] = useState<Readonly<Record<string, RolePolicy>>>(
    Object.fromEntries(roles.map((role) => [role, UNCHANGED])),
  );
  const [preemption, setPreemption] = useState("");
  const simulation = useMutation({
    mutationFn: () => fetchView("whatif", { ...toParams(policies), preemption }),
  });
  const change = (role: string, update: Partial<RolePolicy>): void =>
    setPolicies({ ...policies, [role]: { ...(policies[role] ?? UNCHANGED), ...update } });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    simulation.mutate();
  };
  // The simulation replays the whole cluster.
  if (useIsMember()) return null;
  return (
    <article className="what-if">
      <h2>What-if analysis</h2>
      <p className="muted">
        Simulate the last hour with different weights, quotas or preemption. The cluster is not changed.
      </p>
      <form onSubmit={submit}>
        <PolicyTable policies={policies} change={change} />
        <div className="inline-form">
          <AddRole add={(role) => change(role, {})} />
          <select
            aria-label="Preemption"
            value={preemption}
            onChange={(event) => setPreemption(event.target.value)}
          >
            <option value="">Preemption unchanged</option>
            <option value="true">Preemption on</option>
            <option value="false">Preemption off</option>
          </select>
          <button type="submit" className="primary" disabled={simulation.isPending}>
            {simulation.isPending ? "Simulating…" : "Run simulation"}
          </button>
        </div>
      </form>
      <div role="status">
        {simulation.isError && <p className="error">{simulation.error.message}</p>}
        {simulation.isSuccess && <Results report={simulation.data} />}
      </div>
    </article>
  );
}

interface PolicyTableProps {
  readonly policies: Readonly<Record<string, RolePolicy>>;
  readonly change: (role: string, update: Partial<RolePolicy>) => void;
}

function PolicyTable({ policies, change }: PolicyTableProps) {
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
        {Object.entries(policies).map(([role, policy]) => (
          <tr key={role}>
            <th scope="row">{role}</th>
            {FIELDS.map(([field, title]) => (
              <td key={field}>
                <input
                  type="number"
                  min="0"
                  step="any"
                  placeholder="unchanged"
                  aria-label={`${title} of ${role}`}
                  value={policy[field]}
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

function AddRole({ add }: { readonly add: (role: string) => void }) {
  const [name, setName] = useState("");
  return (
    <>
      <input
        aria-label="Role name"
        placeholder="Role name"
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
        Add role
      </button>
    </>
  );
}

function toParams(policies: Readonly<Record<string, RolePolicy>>): Readonly<Record<string, string>> {
  const byRole = Object.entries(policies);
  const weights = byRole.flatMap(([role, { weight }]) => (weight === "" ? [] : [`${role}:${weight}`]));
  const quotas = byRole.flatMap(([role, { guarantee, limit }]) =>
    guarantee + limit === "" ? [] : [`${role} cpus:${guarantee}/${limit}`],
  );
  return { weights: weights.join(","), quotas: quotas.join(",") };
}

function Results({ report: { roles, from, until, assumptions } }: { readonly report: Report }) {
  const max = roles
    .flatMap((row) => [...row.before.waitingTasks, ...row.after.waitingTasks])
    .reduce((a, b) => Math.max(a, b), 1);
  return (
    <div className="scroll">
      <table>
        <thead>
          <tr>
            <th>Last {formatDuration(until - from)}</th>
            <th>Share (baseline → simulated)</th>
            <th>Pending tasks</th>
            <th>Mean wait time</th>
            <th>Preempted tasks</th>
          </tr>
        </thead>
        <tbody>
          {roles.map(({ role, before, after }) => (
            <tr key={role}>
              <th scope="row">{role}</th>
              <td>
                <Sparkline label={`Share of ${role}`} before={before.shares} after={after.shares} max={1} />
                {formatPercent(before.meanShare)} → <strong>{formatPercent(after.meanShare)}</strong>
              </td>
              <td>
                <Sparkline
                  label={`Pending tasks of ${role}`}
                  before={before.waitingTasks}
                  after={after.waitingTasks}
                  max={max}
                />
                {formatNumber(before.waiting)} → <strong>{formatNumber(after.waiting)}</strong> at the end
              </td>
              <td>
                {formatMeanWait(before)} → <strong>{formatMeanWait(after)}</strong>
              </td>
              <td>
                {formatNumber(before.preempted)} → <strong>{formatNumber(after.preempted)}</strong>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {assumptions.length > 0 && <h3>Assumptions</h3>}
      <ul className="muted">
        {assumptions.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </div>
  );
}

function formatMeanWait({ meanWaitMs }: RoleStats): string {
  return meanWaitMs === null ? "n/a" : formatDuration(meanWaitMs);
}

interface SparklineProps {
  readonly label: string;
  readonly before: readonly number[];
  readonly after: readonly number[];
  readonly max: number;
}

function Sparkline({ label, before, after, max }: SparklineProps) {
  return (
    <svg className="sparkline" viewBox="0 0 200 40" preserveAspectRatio="none" role="img" aria-label={label}>
      <polyline className="before" points={points(before, max)} />
      <polyline className="after" points={points(after, max)} />
    </svg>
  );
}

function points(values: readonly number[], max: number): string {
  const step = 200 / Math.max(1, values.length - 1);
  return values
    .map((value, i) => `${(i * step).toFixed(1)},${(39 - (38 * value) / max).toFixed(1)}`)
    .join(" ");
}
