// Formats text tables. Each column is as wide as its widest cell.
import { cellText, headText, isColoured } from "./colours.ts";
import { type Line, Painted, visible } from "./terminal.ts";

const CELL_CHARACTERS_MAX = 40;

/** Truncates long text, such as a command line, to fit a cell. */
export function shortened(text: string): string {
  return text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX - 1)}…` : text;
}

/** Returns the header line and one line per row. */
export function table(headers: readonly string[], rows: readonly (readonly string[])[]): readonly Line[] {
  const shown = rows.map((row) => row.map(visible));
  const widths = headers.map((header, i) =>
    shown.reduce((widest, row) => Math.max(widest, row[i]?.length ?? 0), header.length),
  );
  const wide = (cells: readonly string[]): readonly string[] =>
    cells.map((cell, i) => (i === cells.length - 1 ? cell : cell.padEnd(widths[i] ?? 0)));
  const plain = (cells: readonly string[]): string => wide(cells).join("  ").trimEnd();
  if (!isColoured(process.stdout)) return [plain(headers), ...shown.map(plain)];
  return [
    new Painted(headText(plain(headers))),
    ...shown.map(
      (row) =>
        new Painted(
          wide(row)
            .map((cell, i) => cellText(headers[i] ?? "", cell))
            .join("  ")
            .trimEnd(),
        ),
    ),
  ];
}
