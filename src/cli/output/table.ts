// Formats text tables. Each column is as wide as its widest cell.
import { styleCell, styleHeader, supportsColor } from "./colors.ts";
import { escapeControls, type Line, type OutputFlags, print, printJson, StyledLine } from "./terminal.ts";

const CELL_CHARACTERS_MAX = 40;

/** Truncates long text, such as a command line, to fit a cell. */
export function truncateCell(text: string): string {
  return text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX - 1)}…` : text;
}

/** Maps each header to the cell of an item. A column that is `false` is left out. */
export type Columns<Item> = Readonly<Record<string, ((item: Item) => string | number) | false>>;

export function tableOf<Item>(items: readonly Item[], columns: Columns<Item>): readonly Line[] {
  const shown = Object.entries(columns).flatMap(([header, cell]) => (cell ? { header, cell } : []));
  const rows = items.map((item) => shown.map(({ cell }) => String(cell(item))));
  return table(
    shown.map(({ header }) => header),
    rows,
  );
}

/** Prints the items as JSON or as a table, or says that there are none. */
export function printList<Item>(
  flags: OutputFlags,
  items: readonly Item[],
  none: string,
  columns: Columns<Item>,
): void {
  if (flags.json === true) printJson(items);
  else print(items.length === 0 ? none : tableOf(items, columns));
}

/** Returns the header line and one line per row. */
export function table(headers: readonly string[], rows: readonly (readonly string[])[]): readonly Line[] {
  const escaped = rows.map((row) => row.map(escapeControls));
  const widths = headers.map((header, i) =>
    escaped.reduce((widest, row) => Math.max(widest, row[i]?.length ?? 0), header.length),
  );
  const pad = (cells: readonly string[]): readonly string[] =>
    cells.map((cell, i) => (i === cells.length - 1 ? cell : cell.padEnd(widths[i] ?? 0)));
  const plain = (cells: readonly string[]): string => pad(cells).join("  ").trimEnd();
  if (!supportsColor(process.stdout)) return [plain(headers), ...escaped.map(plain)];
  return [
    new StyledLine(styleHeader(plain(headers))),
    ...escaped.map(
      (row) =>
        new StyledLine(
          pad(row)
            .map((cell, i) => styleCell(headers[i] ?? "", cell))
            .join("  ")
            .trimEnd(),
        ),
    ),
  ];
}
