// Filters, sorts and paginates lists. A list can have 200,000 tasks, so only the rows up to the requested page are
// sorted.
import { ROWS_ANSWERED_DEFAULT, ROWS_ANSWERED_MAX } from "../limits.ts";

export interface ListQuery {
  /** A case-insensitive substring of any string field. */
  readonly search?: string;
  /** The required value of each filtered field. */
  readonly only?: Readonly<Record<string, string>>;
  readonly sort?: string;
  readonly isDescending?: boolean;
  readonly offset?: number;
  readonly limit?: number;
}

export interface Listed<Row> {
  /** The number of matching rows on all pages. */
  readonly total: number;
  readonly rows: readonly Row[];
}

export type Cell = string | number | boolean | null;
type AnyRow = Readonly<Record<string, Cell | object>>;

/** Reads fields directly from items, so that full rows are built only for the returned page. */
export interface Making<Item, Row> {
  /** Returns one field of the item's row; undefined for an unknown field. */
  cell(item: Item, field: string): unknown;
  /** Returns the fields that `search` applies to. */
  cells(item: Item): readonly unknown[];
  row(item: Item): Row;
}

export function listed<Row extends AnyRow>(all: Iterable<Row>, query: ListQuery): Listed<Row> {
  return listedOf<Row, Row>(all, query, {
    cell: (row, field) => row[field],
    cells: Object.values,
    row: (row) => row,
  });
}

export function listedOf<Item, Row extends object>(
  all: Iterable<Item>,
  query: ListQuery,
  { cell, cells, row }: Making<Item, Row>,
): Listed<Row> {
  const { search = "", only = {}, sort, isDescending = false, offset = 0 } = query;
  const limit = Math.min(query.limit ?? ROWS_ANSWERED_DEFAULT, ROWS_ANSWERED_MAX);
  const word = search.trim().toLowerCase();
  const wanted = Object.entries(only);
  const direction = isDescending ? -1 : 1;
  const first = new First<Item>(offset + limit, (a, b) =>
    sort === undefined ? 0 : compare(cell(a, sort), cell(b, sort), direction),
  );
  let total = 0;
  for (const item of all) {
    if (!wanted.every(([field, value]) => String(cell(item, field)) === value)) continue;
    if (word !== "" && !cells(item).some((each) => holds(each, word))) continue;
    total += 1;
    first.take(item);
  }
  return { total, rows: first.inOrder().slice(offset).map(row) };
}

/** Selects the first N items of a stream in sort order. The sort is stable. */
class First<Item> {
  readonly #count: number;
  readonly #compare: (a: Item, b: Item) => number;
  #found: Item[] = [];
  /** The cutoff: an item that does not sort before it cannot be among the first N. */
  #last: Item | undefined;

  constructor(count: number, compareItems: (a: Item, b: Item) => number) {
    this.#count = count;
    this.#compare = compareItems;
  }

  take(item: Item): void {
    if (this.#last !== undefined && this.#compare(item, this.#last) >= 0) return;
    this.#found.push(item);
    if (this.#found.length < 2 * this.#count) return;
    this.#found = [...this.inOrder()];
    this.#last = this.#found.at(-1);
  }

  inOrder(): readonly Item[] {
    return this.#found.toSorted(this.#compare).slice(0, this.#count);
  }
}

function holds(cell: unknown, word: string): boolean {
  return typeof cell === "string" && cell.toLowerCase().includes(word);
}

/** Null values sort last in both directions. */
function compare(a: unknown, b: unknown, direction: 1 | -1): number {
  if (typeof a === "number" && typeof b === "number") return (a - b) * direction;
  const [isNoOne, isNoOther] = [a ?? null, b ?? null].map((cell) => cell === null);
  if (isNoOne || isNoOther) return Number(isNoOne) - Number(isNoOther);
  return compareNames(String(a), String(b)) * direction;
}

const DIGITS = /^\d+/;

/** Natural order: host-2 comes before host-10. */
function compareNames(a: string, b: string): number {
  if (a === b) return 0;
  let same = 0;
  while (a[same] === b[same]) same++;
  // If the strings diverge inside a number, compares the whole number.
  while (same > 0 && isDigit(a[same - 1])) same--;
  const [one, other] = [a.slice(same), b.slice(same)];
  const [number, otherNumber] = [one, other].map((text) => Number(DIGITS.exec(text)?.[0] ?? Number.NaN));
  const difference = (number ?? Number.NaN) - (otherNumber ?? Number.NaN);
  return difference || (one < other ? -1 : 1);
}

function isDigit(character: string | undefined): boolean {
  return character !== undefined && character >= "0" && character <= "9";
}
