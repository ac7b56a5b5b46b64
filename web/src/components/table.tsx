// A paginated table. The master filters, sorts and paginates, so the browser holds only one page of rows.
import { type PointerEvent, type ReactNode, useEffect } from "react";
import { type AnyRow, type Page, paginate } from "../../../src/history/views/paginate.ts";
import { useList } from "../api/history.ts";
import type { ListPath, RowOf } from "../api/views.ts";
import { formatNumber, formatState } from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { Chip, ListHeader } from "./list-header.tsx";
import { ErrorMessage } from "./status.tsx";

export interface Column<Row> {
  /** The row field that the column sorts by; empty for a column of actions. */
  readonly field: string;
  readonly title: string;
  readonly isNumber?: boolean;
  /** Relative width, 1 by default. Fixed widths keep the layout stable while rows change. */
  readonly width?: number;
  /** Hidden on narrow screens. */
  readonly isOptional?: boolean;
  /** If set, the column is hidden unless a row of the page has a value in it. */
  readonly hasValue?: (row: Row) => boolean;
  readonly render: (row: Row) => ReactNode;
}

interface TableProps<Row> {
  readonly title: string;
  readonly columns: readonly Column<Row>[];
  readonly rowKey: (row: Row) => string;
  readonly sort: string;
  readonly isDescending?: boolean;
  /** States to suggest as filters. */
  readonly states?: readonly string[];
  /** Shown when the unfiltered list is empty. */
  readonly emptyMessage?: ReactNode;
  /** A control at the end of the header. */
  readonly action?: ReactNode;
  /** Filters that always apply and have no chip. */
  readonly fixedFilters?: Readonly<Record<string, string>>;
}

const PAGE_SIZE = 50;

interface ViewTableProps<Path extends ListPath> extends TableProps<NoInfer<RowOf<Path>>> {
  /** A list of the history API. */
  readonly path: Path;
  /** Receives the rows of the displayed page. */
  readonly onRows?: (rows: readonly NoInfer<RowOf<Path>>[]) => void;
}

export function Table<Path extends ListPath>({ path, onRows, ...props }: ViewTableProps<Path>) {
  const view = useTableView(props);
  const { search, sort, desc, page, filters } = view;
  const offset = String((page - 1) * PAGE_SIZE);
  const query = { ...filters, ...props.fixedFilters, search, sort, desc, offset, limit: String(PAGE_SIZE) };
  const { data, error } = useList(path, query);
  useEffect(() => onRows?.(data?.rows ?? []), [onRows, data]);
  return <TablePage {...props} view={view} data={data} error={error} />;
}

interface LocalTableProps<Row> extends TableProps<Row> {
  /** Undefined until they have loaded. */
  readonly rows: readonly Row[] | undefined;
  readonly error: string | null;
}

/** For a list that its API returns whole. */
export function LocalTable<Row extends AnyRow>({ rows, ...props }: LocalTableProps<Row>) {
  const view = useTableView(props);
  const { search, sort, desc, page, filters: only } = view;
  const query = { search, sort, only, isDescending: desc === "true", offset: (page - 1) * PAGE_SIZE };
  const data = rows === undefined ? null : paginate(rows, { ...query, limit: PAGE_SIZE });
  return <TablePage {...props} view={view} data={data} />;
}

interface TablePageProps<Row> extends TableProps<Row> {
  readonly view: TableView;
  readonly data: Page<Row> | null;
  readonly error: string | null;
}

function TablePage<Row>(props: TablePageProps<Row>) {
  const { title, rowKey, states = [], emptyMessage, fixedFilters = {}, view, data, error } = props;
  const columns = props.columns.filter(
    ({ field, hasValue }) => hasValue === undefined || field === view.sort || data?.rows.some(hasValue),
  );
  const { search, filters } = view;
  const isUnfiltered = search === "" && Object.keys(filters).length === 0;
  return (
    <section>
      <Filters
        title={title}
        total={data?.total ?? null}
        states={states}
        view={view}
        action={props.action}
        isSection={Object.keys(fixedFilters).length > 0}
      />
      <ErrorMessage error={error} />
      <div className="scroll">
        <table>
          <TableHead columns={columns} view={view} />
          <tbody>
            {data?.rows.map((row) => (
              <tr key={rowKey(row)}>
                {columns.map(({ field, isNumber = false, isOptional = false, render }) => (
                  <td
                    key={field}
                    className={cellClass(isNumber, isOptional)}
                    onPointerEnter={showTruncatedText}
                  >
                    {render(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
        {data === null && error === null && <div className="table-placeholder" />}
        {data?.total === 0 && (
          <div className="empty">
            {isUnfiltered ? (emptyMessage ?? "No items.") : "No results match the current filters."}
          </div>
        )}
      </div>
      <Pagination pageCount={Math.ceil((data?.total ?? 0) / PAGE_SIZE)} view={view} />
    </section>
  );
}

/** Sorting, filters and page number, all stored in the URL. */
interface TableView {
  readonly search: string;
  readonly sort: string;
  /** `true` or `false`. */
  readonly desc: string;
  /** Starts at 1. */
  readonly page: number;
  /** The required value of each filtered field. */
  readonly filters: Readonly<Record<string, string>>;
  /** Returns to the first page, unless `params` has a page number. */
  readonly change: (params: Readonly<Record<string, string>>, replace?: boolean) => void;
}

function useTableView(defaults: { readonly sort: string; readonly isDescending?: boolean }): TableView {
  const uiLocation = useUiLocation();
  const {
    search = "",
    sort = defaults.sort,
    desc = String(defaults.isDescending ?? false),
    page = "1",
    ...filters
  } = uiLocation.query;
  const change: TableView["change"] = (params, replace = false) =>
    navigateTo({ ...uiLocation, query: { ...uiLocation.query, page: "", ...params } }, { replace });
  return { search, sort, desc, page: Number(page), filters, change };
}

interface FiltersProps {
  readonly title: string;
  readonly total: number | null;
  readonly states: readonly string[];
  readonly view: TableView;
  readonly action: ReactNode;
  readonly isSection: boolean;
}

function Filters({
  title,
  total,
  states,
  action,
  isSection,
  view: { search, filters, change },
}: FiltersProps) {
  return (
    <ListHeader
      title={title}
      total={total}
      label={`Search ${title.toLowerCase()}`}
      search={search}
      action={action}
      isSection={isSection}
      onSearch={(text) => change({ search: text }, true)}
    >
      {Object.entries(filters).map(([field, value]) => (
        <Chip key={field} removeLabel="remove filter" onClick={() => change({ [field]: "" })}>
          {field}: {field === "state" ? formatState(value) : value}
        </Chip>
      ))}
      {filters.state === undefined &&
        states.map((state) => (
          <Chip key={state} onClick={() => change({ state })}>
            {formatState(state)}
          </Chip>
        ))}
    </ListHeader>
  );
}

interface TableHeadProps<Row> {
  readonly columns: readonly Column<Row>[];
  readonly view: TableView;
}

/** Column widths, and headers that sort the table when clicked. */
function TableHead<Row>({ columns, view: { sort, desc, change } }: TableHeadProps<Row>) {
  const totalWidth = columns.reduce((sum, { width = 1 }) => sum + width, 0);
  return (
    <>
      <colgroup>
        {columns.map(({ field, width = 1, isOptional = false }) => (
          <col
            key={field}
            className={cellClass(false, isOptional)}
            style={{ width: `${(100 * width) / totalWidth}%` }}
          />
        ))}
      </colgroup>
      <thead>
        <tr>
          {columns.map(({ field, title, isNumber = false, isOptional = false }) => (
            <th
              key={field}
              className={cellClass(isNumber, isOptional)}
              aria-sort={sort === field ? (desc === "true" ? "descending" : "ascending") : undefined}
            >
              {field === "" ? (
                <span className="visually-hidden">{title}</span>
              ) : (
                <button
                  type="button"
                  onClick={() => change({ sort: field, desc: String(sort === field && desc !== "true") })}
                >
                  {title}
                </button>
              )}
            </th>
          ))}
        </tr>
      </thead>
    </>
  );
}

function Pagination({
  pageCount,
  view: { page, change },
}: {
  readonly pageCount: number;
  readonly view: TableView;
}) {
  if (pageCount <= 1) return null;
  return (
    <nav className="pagination" aria-label="Pagination">
      <button type="button" disabled={page === 1} onClick={() => change({ page: String(page - 1) })}>
        Previous
      </button>
      <span>
        Page {formatNumber(page)} of {formatNumber(pageCount)}
      </span>
      <button type="button" disabled={page >= pageCount} onClick={() => change({ page: String(page + 1) })}>
        Next
      </button>
    </nav>
  );
}

function showTruncatedText({ currentTarget: cell }: PointerEvent<HTMLElement>): void {
  cell.title = cell.scrollWidth > cell.clientWidth ? (cell.textContent ?? "") : "";
}

function cellClass(isNumber: boolean, isOptional: boolean): string | undefined {
  const names = [...(isNumber ? ["number"] : []), ...(isOptional ? ["optional"] : [])];
  return names.length === 0 ? undefined : names.join(" ");
}
