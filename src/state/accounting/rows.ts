// Sums the rows of the ledger, and keeps their number within the limits. Beyond a limit, rows lose their names but not
// their amounts.
import { partition } from "../../kernel/lists.ts";
import { ACCOUNTING_ROLES_MAX, ACCOUNTING_USERS_MAX, ACCOUNTING_WORKLOADS_MAX } from "./limits.ts";
import { type Amounts, addAmounts, type NamespaceRows, noAmounts, OTHER, type Row, toRow } from "./model.ts";

/** The most rows that `mergeRows` returns. */
export const MERGED_ROWS_MAX = ACCOUNTING_WORKLOADS_MAX + ACCOUNTING_USERS_MAX + 1;

export function totalOf(rows: Iterable<Readonly<Amounts>>): Amounts {
  const total = noAmounts();
  for (const row of rows) addAmounts(total, row);
  return total;
}

/** Sorts by dominant share, so that a small workload with GPUs precedes many larger ones without. */
export function largestFirst<Item>(
  items: readonly Item[],
  amountsOf: (item: Item) => Readonly<Amounts>,
): Item[] {
  const measured = items.map((item) => ({ item, amounts: amountsOf(item) }));
  const total = totalOf(measured.map(({ amounts }) => amounts));
  const shareOf = ({ cpus, mem, gpus }: Readonly<Amounts>) =>
    Math.max(cpus / (total.cpus || 1), mem / (total.mem || 1), gpus / (total.gpus || 1));
  return measured
    .map(({ item, amounts }) => ({ item, share: shareOf(amounts) }))
    .sort((a, b) => b.share - a.share)
    .map(({ item }) => item);
}

function sumByConsumer(rows: readonly Row[]): Row[] {
  const groups = Map.groupBy(rows, ({ kind, name, user }) => `${kind}\n${name}\n${user}`);
  return [...groups.values()].map((group) => toRow(group[0] as Row, totalOf(group)));
}

export function mergeRows(rows: readonly Row[]): Row[] {
  const merged = sumByConsumer(rows);
  if (merged.length <= ACCOUNTING_WORKLOADS_MAX) return merged;
  const [sums, named] = partition(merged, ({ kind }) => kind === "");
  const workloads = largestFirst(named, (row) => row);
  const further = workloads
    .splice(ACCOUNTING_WORKLOADS_MAX)
    .map((row) => ({ ...row, kind: "", name: OTHER }));
  const users = largestFirst(sumByConsumer([...sums, ...further]), (row) => row);
  const furtherUsers = users.splice(ACCOUNTING_USERS_MAX).map((row) => ({ ...row, user: OTHER }));
  return [...workloads, ...sumByConsumer([...users, ...furtherUsers])];
}

function sumByNamespace(all: readonly NamespaceRows[]): NamespaceRows[] {
  const groups = Map.groupBy(all, ({ namespace, isFormer }) => `${isFormer} ${namespace}`);
  return [...groups.values()].map((group) => ({
    ...(group[0] as NamespaceRows),
    rows: mergeRows(group.flatMap(({ rows }) => rows)),
  }));
}

/** @param namespaces the existing ones, which always keep their own rows */
export function mergeNamespaces(
  all: readonly NamespaceRows[],
  namespaces: ReadonlyMap<string, unknown>,
): readonly NamespaceRows[] {
  const merged = sumByNamespace(all);
  const [own, roles] = partition(merged, (each) => each.isFormer !== true && namespaces.has(each.namespace));
  if (roles.length <= ACCOUNTING_ROLES_MAX) return merged;
  const largest = largestFirst(roles, ({ rows }) => totalOf(rows));
  const further = largest.splice(ACCOUNTING_ROLES_MAX).map(({ rows }) => ({ namespace: OTHER, rows }));
  return [...own, ...sumByNamespace([...largest, ...further])];
}
