// A unified diff of two texts. Import it from lazily loaded modules only, to keep the diff library out of the first load.
import { structuredPatch } from "diff";
import { useMemo } from "react";
import "./diff.css";

interface DiffProps {
  readonly before: string;
  readonly after: string;
  /** The accessible name. */
  readonly label: string;
}

const CONTEXT_LINES = 3;
/** Comparing unrelated texts takes quadratic time. Beyond this many changed lines, the whole text counts as replaced. */
const CHANGED_LINES_MAX = 2_000;

export function Diff({ before, after, label }: DiffProps) {
  const hunks = useMemo(() => findHunks(toLines(before), toLines(after)), [before, after]);
  if (hunks.length === 0) return <p className="muted">No differences.</p>;
  return (
    <figure className="diff" aria-label={label}>
      {hunks.map(({ oldStart, lines }) => (
        <pre key={oldStart}>{lines.map(renderLine)}</pre>
      ))}
    </figure>
  );
}

function toLines(text: string): string[] {
  return text === "" ? [] : text.replace(/\r?\n$/, "").split(/\r?\n/);
}

function findHunks(before: readonly string[], after: readonly string[]) {
  const join = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join("");
  const options = { context: CONTEXT_LINES, maxEditLength: CHANGED_LINES_MAX };
  return (
    structuredPatch("", "", join(before), join(after), "", "", options)?.hunks ?? [
      { oldStart: 1, lines: [...before.map((line) => `-${line}`), ...after.map((line) => `+${line}`)] },
    ]
  );
}

function renderLine(line: string, index: number) {
  const Tag = line.startsWith("+") ? "ins" : line.startsWith("-") ? "del" : "span";
  return <Tag key={index}>{`${line[0]} ${line.slice(1)}`}</Tag>;
}
