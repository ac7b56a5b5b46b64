// The snapshot units of the ledger, and their readers. Any event can end an hour, so a walk copies the ledger's mutable
// parts at its start instead of relying on before-images.
import { addEntries, type Draft, type Entries, requireParent, type UnitReader } from "../checkpoint/draft.ts";
import { TAGS, type Unit, unit, unitsOfList } from "../checkpoint/unit.ts";
import { pairsOf, setPair } from "../pairs.ts";
import {
  type Account,
  type Charge,
  createLedger,
  type ExecutorOwner,
  type Interval,
  type Ledger,
  type NamespaceRows,
  type Period,
} from "./model.ts";

/** The approximate encoded size of a row. */
const ROW_BYTES = 128;

type Head = Pick<Ledger, "startedAt" | "hour" | "outages">;

/** The units show the ledger as of this call. */
export function ledgerUnits(ledger: Ledger | undefined): Iterable<Unit> {
  if (ledger === undefined) return [];
  const { startedAt, hour, outages, periods } = ledger;
  const accounts = [...pairsOf(ledger.accounts)].map(([namespace, key, each]) => [
    namespace,
    key,
    { ...each, held: { ...each.held }, used: { ...each.used } },
  ]);
  const ended = [...ledger.ended].map(([namespace, rows]) => ({ namespace, rows: [...rows] }));
  const [executors, charges] = [[...ledger.executors], [...ledger.charges]];
  return (function* () {
    yield unit(TAGS.ledger, { startedAt, hour, outages } satisfies Head);
    yield* unitsOfList(TAGS.accounts, accounts);
    yield* unitsOfList(TAGS.executorOwners, executors);
    yield* unitsOfList(TAGS.charges, charges);
    for (const each of ended) yield unit(TAGS.endedRows, each, ROW_BYTES * each.rows.length);
    for (const { from, to, namespaces } of periods) {
      yield unit(TAGS.period, { from, to });
      for (const each of namespaces) yield unit(TAGS.periodRows, each, ROW_BYTES * each.rows.length);
    }
  })();
}

function ledgerOf({ state }: Draft): Ledger {
  return requireParent(state.ledger);
}

function readHead({ state }: Draft, { startedAt, hour, outages }: Head): void {
  state.ledger = { ...createLedger(startedAt, hour), outages };
}

function addAccounts(draft: Draft, list: readonly (readonly [string, string, Account])[]): void {
  for (const [namespace, key, account] of list) setPair(ledgerOf(draft).accounts, namespace, key, account);
}

function addPeriod(draft: Draft, { from, to }: Interval): void {
  (ledgerOf(draft).periods as Period[]).push({ from, to, namespaces: [] });
}

function addRows(draft: Draft, rows: NamespaceRows): void {
  (requireParent(ledgerOf(draft).periods.at(-1)).namespaces as NamespaceRows[]).push(rows);
}

export const ledgerReaders: readonly (readonly [number, UnitReader])[] = [
  [TAGS.ledger, readHead],
  [TAGS.accounts, addAccounts],
  [
    TAGS.executorOwners,
    (draft, list: Entries<string, ExecutorOwner>) => addEntries(ledgerOf(draft).executors, list),
  ],
  [TAGS.charges, (draft, list: Entries<string, Charge>) => addEntries(ledgerOf(draft).charges, list)],
  [
    TAGS.endedRows,
    (draft, { namespace, rows }: NamespaceRows) => ledgerOf(draft).ended.set(namespace, [...rows]),
  ],
  [TAGS.period, addPeriod],
  [TAGS.periodRows, addRows],
];
