// Renders a terminal recording as an SVG image for the README. Record with `script --quiet --return --command "npm
// start -- --once" run.raw`, then run `node scripts/terminal-picture.ts run.raw docs/images/up.svg`. It supports only
// the control sequences that tepui writes (carriage return, erase line, colors) and draws the final screen.
import { readFileSync, writeFileSync } from "node:fs";

const FONT_PX = 14;
const LINE_PX = 19;
const CHARACTER_PX = 8.43;
const MARGIN_PX = 18;
const TITLE_PX = 34;

const THEME = {
  back: "#1e1e2e",
  bar: "#313244",
  text: "#cdd6f4",
  faint: "#a6adc8",
  strong: "#a6e3a1",
} as const;

/** Replays a recording on a screen of unlimited height and returns its lines. */
export function replayRecording(recording: string): readonly string[] {
  const lines: string[][] = [[]];
  let column = 0;
  for (const [token] of recording.matchAll(TOKENS)) {
    const line = lines.at(-1) ?? [];
    if (token === "\r" || token === "\u001b[1G") column = 0;
    else if (token === "\n") {
      lines.push([]);
      column = 0;
    } else if (token === "\u001b[2K") line.length = 0;
    else if (token.length === 1 || (token.codePointAt(0) ?? 0) > 0xffff) {
      while (line.length < column) line.push(" ");
      line[column++] = token;
    }
  }
  return lines.map((line) => line.join("").trimEnd());
}

/** Matches a whole control sequence or a single character. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences begin with a control character.
const TOKENS = /\u001b\[[0-9;?]*[A-Za-z]|./gsu;

/** @param title shown in the title bar */
export function renderSvg(lines: readonly string[], title: string): string {
  const columns = Math.max(...lines.map((line) => [...line].length), title.length);
  const width = Math.ceil(columns * CHARACTER_PX + 2 * MARGIN_PX);
  const height = TITLE_PX + lines.length * LINE_PX + 2 * MARGIN_PX;
  const rows = lines.map((line, i) => rowOf(line, TITLE_PX + MARGIN_PX + FONT_PX + i * LINE_PX));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>${escaped(title)}</title>`,
    `<rect width="${width}" height="${height}" rx="8" fill="${THEME.back}"/>`,
    `<path d="M0 8a8 8 0 0 1 8-8h${width - 16}a8 8 0 0 1 8 8v${TITLE_PX - 8}H0z" fill="${THEME.bar}"/>`,
    `<g font-family="ui-monospace, 'DejaVu Sans Mono', Menlo, Consolas, monospace" font-size="${FONT_PX}">`,
    `<text x="${MARGIN_PX}" y="22" fill="${THEME.faint}">$ ${escaped(title)}</text>`,
    ...rows.filter((row) => row !== ""),
    "</g>",
    "</svg>",
    "",
  ].join("\n");
}

function rowOf(line: string, y: number): string {
  if (line === "") return "";
  const strong = /^(π ≈|New leader|\[█)/.test(line);
  const length = ([...line].length * CHARACTER_PX).toFixed(1);
  const fill = strong ? THEME.strong : THEME.text;
  return `<text x="${MARGIN_PX}" y="${y}" fill="${fill}" textLength="${length}" lengthAdjust="spacingAndGlyphs" xml:space="preserve">${escaped(line)}</text>`;
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

/** Removes the lines that npm and script(1) print around the command's output. */
export function commandOutput(lines: readonly string[]): readonly string[] {
  const first = lines.findIndex((line) => line.startsWith("master "));
  const last = lines.findLastIndex((line) => line.startsWith("Stopped."));
  return first < 0 || last < first ? lines : lines.slice(first, last + 1);
}

if (import.meta.main) {
  const [recording, picture, title = "npm start -- --once"] = process.argv.slice(2);
  if (recording === undefined || picture === undefined) {
    console.error("Usage: node scripts/terminal-picture.ts RECORDING PICTURE [TITLE]");
    process.exitCode = 2;
  } else {
    const lines = commandOutput(replayRecording(readFileSync(recording, "utf8")));
    writeFileSync(picture, renderSvg(lines, title));
    console.log(lines.join("\n"));
  }
}
