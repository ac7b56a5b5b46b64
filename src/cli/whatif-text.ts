// Formats the report of `tepui whatif`.
import { mean, type OfferHolder, type Row, settingsText, type WhatifReport } from "../debugger/index.ts";
import type { RoleQuota } from "../state/events.ts";
import { table } from "./table.ts";
import type { Line } from "./terminal.ts";

const ASSUMPTIONS = `Assumptions:
- Demand consists of the tasks launched in the log. Tasks that were never launched are not recorded.
- A task is pending from the time its framework subscribed, revived offers, or last declined an offer that would have fit it.
- Tasks run as long as they did in the log, on any agent. Agents differ only in size, and ports are always available.
- A framework responds to an offer after its usual delay, launches the first tasks that fit, and declines the rest with
  the filter duration it used in the log. A real framework might have responded differently to different offers.`.split(
  "\n",
);

/** The report warns if the simulated baseline's role shares differ from the recorded ones by at least this much. */
const DISTANCE_NOTED = 0.1;
const OFFERS_SHOWN_MAX = 5;

export function whatifText(report: WhatifReport): readonly Line[] {
  const { recorded, baseline, other } = report;
  const seconds = (report.until - report.from) / 1_000;
  const from = new Date(report.from).toISOString();
  return [
    `Replayed ${seconds} s from ${from}. Alternative policy: ${policyText(report.policy)}.`,
    "Each column shows recorded policy → alternative policy (difference). Both are simulated. USED is the mean dominant",
    "share used by tasks; OFFERED is the mean dominant share held in offers.",
    "",
    ...differences(baseline.rows, other.rows),
    "",
    ...offersText(report),
    "",
    "Accuracy of the simulation under the recorded policy (actual → simulated):",
    "",
    ...differences(recorded.rows.filter(isOfRole), baseline.rows.filter(isOfRole)),
    distanceText(shareDistance(recorded.rows, baseline.rows)),
    "",
    ...ASSUMPTIONS,
  ];
}

function policyText({ plain, settings, weights, quotas }: WhatifReport["policy"]): string {
  const parts = [
    ...(plain ? ["equal weights and no quotas"] : []),
    ...weights.map(({ role, weightMillis }) => `weight of ${role} ${weightMillis / 1_000}`),
    ...quotas.map(quotaText),
    ...(Object.keys(settings).length > 0 ? [settingsText(settings)] : []),
  ];
  return parts.length === 0 ? "same as recorded" : parts.join(", ");
}

function quotaText({ role, quota }: RoleQuota): string {
  if (quota === null) return `no quota for ${role}`;
  const [guarantees, limits] = [quota.guarantees, quota.limits].map((amounts) =>
    amounts.map(([name, millis]) => `${name}:${millis / 1_000}`).join(";"),
  );
  return `quota of ${role} ${guarantees}/${limits}`;
}

function differences(before: readonly Row[], after: readonly Row[]): readonly Line[] {
  const others = new Map(after.map((row) => [keyOf(row), row]));
  const rows = before.map((row) => [row, others.get(keyOf(row)) ?? NOTHING] as const);
  const known = new Set(before.map(keyOf));
  for (const row of after) if (!known.has(keyOf(row))) rows.push([{ ...row, ...NOTHING }, row]);
  const hasFrameworks = rows.some(([row]) => !isOfRole(row));
  const headers = ["STARTED", "WAITING", "MEAN WAIT", "P99 WAIT", "USED", "OFFERED", "OFFERS"];
  return table(
    ["ROLE", ...(hasFrameworks ? ["FRAMEWORK"] : []), ...headers],
    rows.map(([a, b]) => [
      a.role,
      ...(hasFrameworks ? [isOfRole(a) ? "" : frameworkText(a)] : []),
      ...cells(a, b),
    ]),
  );
}

const NOTHING = {
  offers: 0,
  started: 0,
  waiting: 0,
  meanWaitMs: null,
  p99WaitMs: null,
  meanShare: 0,
  meanOffered: 0,
};
type Numbers = typeof NOTHING | Row;

/** Formats one kind of value. */
interface Unit {
  /** Rounds to the displayed precision, so that the difference matches the displayed values. */
  readonly round: (value: number) => number;
  readonly text: (value: number) => string;
}

const COUNT: Unit = { round: (value) => value, text: String };
const SECONDS: Unit = { round: Math.round, text: (ms) => `${(ms / 1_000).toFixed(3)} s` };
const PART: Unit = {
  round: (part) => Math.round(part * 1_000),
  text: (mille) => `${(mille / 10).toFixed(1)} %`,
};

function cells(a: Row, b: Numbers): readonly string[] {
  return [
    change(a.started, b.started, COUNT),
    change(a.waiting, b.waiting, COUNT),
    change(a.meanWaitMs, b.meanWaitMs, SECONDS),
    change(a.p99WaitMs, b.p99WaitMs, SECONDS),
    change(a.meanShare, b.meanShare, PART),
    change(a.meanOffered, b.meanOffered, PART),
    change(a.offers, b.offers, COUNT),
  ];
}

function change(a: number | null, b: number | null, { round, text }: Unit): string {
  const [before, after] = [a, b].map((value) => (value === null ? "-" : text(round(value))));
  if (before === after) return `${before}`;
  if (a === null || b === null) return `${before} → ${after}`;
  return `${before} → ${after} (${b > a ? "+" : ""}${text(round(b) - round(a))})`;
}

/** Lists only the first offers that differ, because the two runs diverge after them. */
function offersText(report: WhatifReport): readonly string[] {
  const { moments, differing, first } = report.offers;
  if (differing === 0) return [`No offers change: all ${moments} allocations went to the same frameworks.`];
  const names = new Map(
    [...report.baseline.rows, ...report.other.rows].map((row) => [row.frameworkId, frameworkText(row)]),
  );
  const who = (holders: readonly OfferHolder[]): string =>
    holders.length === 0
      ? "none"
      : holders.map(({ frameworkId, role }) => `${names.get(frameworkId)} in ${role}`).join(", ");
  const shown = first.slice(0, OFFERS_SHOWN_MAX).map(({ at, agentId, before, after }) => {
    const seconds = ((at - report.from) / 1_000).toFixed(3);
    return `  after ${seconds} s, agent ${shortId(agentId)}: ${who(before)} → ${who(after)}`;
  });
  const head = `${differing} of ${moments} allocations went to different frameworks. The first differences:`;
  return [head, ...shown];
}

function shareDistance(a: readonly Row[], b: readonly Row[]): number {
  const others = new Map(b.map((row) => [keyOf(row), row]));
  const distances = a.filter(isOfRole).map((row) => {
    const other = others.get(keyOf(row))?.shares ?? [];
    return mean(row.shares.map((share, at) => Math.abs(share - (other[at] ?? 0))));
  });
  return distances.length === 0 ? 0 : mean(distances);
}

function distanceText(distance: number): string {
  const said = `Simulated role shares are off by ${PART.text(PART.round(distance))} of the cluster on average.`;
  return distance < DISTANCE_NOTED
    ? said
    : `${said} This error is large: trust the direction of the differences above, but not their size.`;
}

function isOfRole({ frameworkId }: Pick<Row, "frameworkId">): boolean {
  return frameworkId === null;
}

function keyOf({ role, frameworkId }: Row): string {
  return JSON.stringify([role, frameworkId]);
}

function frameworkText({ name, frameworkId }: Row): string {
  const id = shortId(frameworkId ?? "");
  return name === null ? id : `${name} (${id})`;
}

/** Strips the cluster id prefix, which all ids share. */
function shortId(id: string): string {
  return id.replace(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-/, "…");
}
