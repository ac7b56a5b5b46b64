// Formats text tables. Each column is as wide as its widest cell.
import { styleCell, styleHeader, supportsColor } from "./colors.ts";
import { escapeControls, type Line, StyledLine } from "./terminal.ts";

const CELL_CHARACTERS_MAX = 40;

/** Truncates long text, such as a command line, to fit a cell. */
export function truncateCell(text: string): string {
  return text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX - 1)}…` : text;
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
