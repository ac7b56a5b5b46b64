// Filters, sorts and paginates lists. A list can have 200,000 tasks, so only the rows up to the requested page are
// sorted.
import { ROWS_PER_RESPONSE_DEFAULT, ROWS_PER_RESPONSE_MAX } from "../limits.ts";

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

export interface Page<Row> {
  /** The number of matching rows on all pages. */
  readonly total: number;
  readonly rows: readonly Row[];
}

export type Cell = string | number | boolean | null;
export type AnyRow = Readonly<Record<string, Cell | object | undefined>>;

/** Reads fields directly from items, so that full rows are built only for the returned page. */
export interface RowAccessors<Item, Row> {
  /** Returns one field of the item's row; undefined for an unknown field. */
  cell(item: Item, field: string): unknown;
  /** Returns the fields that `search` applies to. */
  cells(item: Item): readonly unknown[];
  row(item: Item): Row;
}

export function paginate<Row extends AnyRow>(items: Iterable<Row>, query: ListQuery): Page<Row> {
  return paginateItems<Row, Row>(items, query, {
    cell: (row, field) => row[field],
    cells: Object.values,
    row: (row) => row,
  });
}

export function paginateItems<Item, Row extends object>(
  items: Iterable<Item>,
  query: ListQuery,
  { cell, cells, row }: RowAccessors<Item, Row>,
): Page<Row> {
  const { search = "", only = {}, sort, isDescending = false, offset = 0 } = query;
  const limit = Math.min(query.limit ?? ROWS_PER_RESPONSE_DEFAULT, ROWS_PER_RESPONSE_MAX);
  const term = search.trim().toLowerCase();
  const filters = Object.entries(only);
  const top = new TopN<Item>(offset + limit, isDescending ? -1 : 1);
  let total = 0;
  for (const item of items) {
    if (!filters.every(([field, value]) => String(cell(item, field)) === value)) continue;
    if (term !== "" && !cells(item).some((each) => containsTerm(each, term))) continue;
    total += 1;
    top.add(item, sort === undefined ? null : cell(item, sort));
  }
  return { total, rows: top.sorted().slice(offset).map(row) };
}

/** Selects the first N items of a stream in the order of their keys. The sort is stable. */
class TopN<Item> {
  readonly #count: number;
  readonly #direction: 1 | -1;
  #items: { readonly item: Item; readonly key: unknown }[] = [];
  /** The cutoff: an item that does not sort before it cannot be among the first N. */
  #cutoff: { readonly key: unknown } | undefined;

  constructor(count: number, direction: 1 | -1) {
    this.#count = count;
    this.#direction = direction;
  }

  add(item: Item, key: unknown): void {
    if (this.#cutoff !== undefined && compare(key, this.#cutoff.key, this.#direction) >= 0) return;
    this.#items.push({ item, key });
    if (this.#items.length < 2 * this.#count) return;
    this.#trim();
    this.#cutoff = this.#items.at(-1);
  }

  sorted(): readonly Item[] {
    this.#trim();
    return this.#items.map(({ item }) => item);
  }

  #trim(): void {
    this.#items = this.#items.sort((a, b) => compare(a.key, b.key, this.#direction)).slice(0, this.#count);
  }
}

function containsTerm(cell: unknown, term: string): boolean {
  return typeof cell === "string" && cell.toLowerCase().includes(term);
}

/** Null values sort last in both directions. */
function compare(a: unknown, b: unknown, direction: 1 | -1): number {
  if (typeof a === "number" && typeof b === "number") return (a - b) * direction;
  const isANull = (a ?? null) === null;
  const isBNull = (b ?? null) === null;
  if (isANull || isBNull) return Number(isANull) - Number(isBNull);
  return compareNatural(String(a), String(b)) * direction;
}

const DIGITS = /^\d+/;

/** Natural order: host-2 comes before host-10. */
function compareNatural(a: string, b: string): number {
  if (a === b) return 0;
  let commonLength = 0;
  while (a[commonLength] === b[commonLength]) commonLength++;
  // If the strings diverge inside a number, compares the whole number.
  while (commonLength > 0 && isDigit(a[commonLength - 1])) commonLength--;
  const [restA, restB] = [a.slice(commonLength), b.slice(commonLength)];
  const [number, otherNumber] = [restA, restB].map((text) => Number(DIGITS.exec(text)?.[0] ?? Number.NaN));
  const difference = (number ?? Number.NaN) - (otherNumber ?? Number.NaN);
  return difference || (restA < restB ? -1 : 1);
}

function isDigit(character: string | undefined): boolean {
  return character !== undefined && character >= "0" && character <= "9";
}
