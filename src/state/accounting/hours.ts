// Moves the usage of the current hour into the ledger's periods when the hour ends.
import type { ClusterState } from "../model.ts";
import { pairsOf } from "../pairs.ts";
import { HOUR_MS } from "./limits.ts";
import {
  type Account,
  addAmounts,
  type Charge,
  isPositive,
  type Ledger,
  type NamespaceRows,
  type Period,
  type Row,
  toRow,
} from "./model.ts";
import { addPeriods, hourContaining, periodsOfHolding } from "./periods.ts";
import { mergeRows } from "./rows.ts";

type Clocks = Pick<ClusterState, "time" | "wall">;

/** Call before the state's clocks are set to these times. */
export function advanceLedger(state: ClusterState, ledger: Ledger, time: number, wall: number): void {
  const end = ledger.hour + HOUR_MS;
  if (state.wall + (time - state.time) < end && wall >= ledger.hour && wall < end) return;
  flushAccounts(state, ledger, time);
  ledger.hour = hourContaining(wall).from;
  if (time >= (ledger.outages.at(-1)?.correctableUntil ?? 0)) flushCharges(state, ledger);
}

/** All usage up to the cluster time `now`, in periods that may overlap. Later events do not change the result. */
export function usageUntil(clocks: Clocks, ledger: Ledger, now: number): readonly Period[] {
  return [...ledger.periods, ...openPeriods(clocks, ledger, now)];
}

/** The part of that usage which is not in the ledger's periods yet. */
export function openPeriods(clocks: Clocks, ledger: Ledger, now: number): readonly Period[] {
  return [...periodsOfAccounts(clocks, ledger, now), ...periodsOfCharges(ledger)];
}

/** Keeps the usage so far from the members of a new namespace that reuses the name. */
export function markFormerNamespace(state: ClusterState, name: string): void {
  const { ledger } = state;
  if (ledger === undefined) return;
  flushAccounts(state, ledger, state.time);
  flushCharges(state, ledger);
  ledger.periods = ledger.periods.map(({ from, to, namespaces }) => ({
    from,
    to,
    namespaces: namespaces.map((each) => (each.namespace === name ? { ...each, isFormer: true } : each)),
  }));
}

export function flushCharges({ namespaces }: ClusterState, ledger: Ledger): void {
  if (ledger.outages.length > 0) ledger.outages = [];
  if (ledger.charges.size === 0) return;
  addPeriods(ledger, periodsOfCharges(ledger), namespaces);
  ledger.charges = new Map();
}

function flushAccounts(state: ClusterState, ledger: Ledger, time: number): void {
  const periods = periodsOfAccounts(state, ledger, time);
  if (periods.length > 0) addPeriods(ledger, periods, state.namespaces);
  ledger.ended = new Map();
  for (const [, , account] of pairsOf(ledger.accounts)) {
    Object.assign(account.used, { cpus: 0, mem: 0, gpus: 0 });
    delete account.used.revocable;
    account.since = time;
  }
}

/** The current hour, and the later ones up to `time`. The log has no entries in those. */
function periodsOfAccounts(
  clocks: Clocks,
  { hour, accounts, ended }: Ledger,
  time: number,
): readonly Period[] {
  const [end, reached] = [hour + HOUR_MS, clocks.wall + (time - clocks.time)];
  const until = time - Math.max(0, reached - end);
  const rowsOf = (rowOf: (account: Account) => Row): NamespaceRows[] =>
    [...accounts]
      .map(([namespace, each]) => ({ namespace, rows: [...each.values()].map(rowOf).filter(isPositive) }))
      .filter(({ rows }) => rows.length > 0);
  const namespaces = [
    ...[...ended].map(([namespace, rows]) => ({ namespace, rows: [...rows] })),
    ...rowsOf(({ consumer, used, held, since }) =>
      toRow(consumer, addAmounts({ ...used }, held, until - since)),
    ),
  ];
  const current = namespaces.length === 0 ? [] : [{ from: hour, to: end, namespaces }];
  if (reached <= end) return current;
  const held = rowsOf((account) => toRow(account.consumer, account.held)).map(withMergedRows);
  return [...current, ...periodsOfHolding(held, { from: end, to: reached })];
}

function periodsOfCharges({ charges }: Ledger): readonly Period[] {
  const positive = [...charges.values()].filter(({ held }) => isPositive(held));
  return [...Map.groupBy(positive, ({ from, to }) => `${from} ${to}`).values()].flatMap((group) => {
    const held = [...Map.groupBy(group, ({ namespace }) => namespace)].map(([namespace, each]) =>
      withMergedRows({ namespace, rows: each.map((charge) => charge.held) }),
    );
    return periodsOfHolding(held, group[0] as Charge);
  });
}

function withMergedRows({ namespace, rows }: NamespaceRows): NamespaceRows {
  return { namespace, rows: mergeRows(rows) };
}
