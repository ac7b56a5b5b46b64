// The debugger's `diff` command: what differs between two positions, and who changed it.
import { diffSummaries, formatDifference, summarizeState } from "../../../debugger/index.ts";
import { formatFieldChange } from "../../../frameworks/shared/definitions/diff-fields.ts";
import { eventLine, type TimelineLine } from "../../../host/format/timeline-lines.ts";
import { findChangedDefinitions, TABLES } from "../../../host/log-tools/debug-views.ts";
import { fetchTimeline } from "../../client/timeline.ts";
import { type DebugSession, queryView, type Reply, resolvePosition, splitArguments } from "./session.ts";

/** Applies to text output only. */
const CHANGES_PRINTED_MAX = 20;

export async function diffPositions(session: DebugSession, rest: string): Promise<Reply> {
  const { log } = session.history;
  const positions = await Promise.all(splitArguments(rest).map((word) => resolvePosition(session, word)));
  const [from = Math.max(log.first, session.at - 1), to = session.at] = positions;
  const summaryAt = (index: number) => log.readState(index, (state) => summarizeState(state, TABLES));
  const differences = diffSummaries(await summaryAt(from), await summaryAt(to));
  const changes = await changesBetween(session, Math.min(from, to), Math.max(from, to));
  const bySubject = Map.groupBy(changes, ({ subject }) => `${subject.type} ${subject.id}`);
  const definitions = (await findChangedDefinitions(log, from, to)).map(({ subject, fields }) => {
    const own = bySubject.get(`${subject.type} ${subject.id}`) ?? [];
    return { subject, fields, by: [...new Set(own.flatMap(({ by }) => by ?? []))] };
  });
  const lines = [
    ...definitions.flatMap(({ subject, fields, by }) => [
      `~ ${subject.type} ${subject.name}${by.length === 0 ? "" : `, changed by ${by.join(", ")}`}`,
      ...fields.map((field) => `    ${formatFieldChange(field)}`),
    ]),
    ...differences.map(formatDifference),
    ...changeLines(changes),
  ];
  const head = `From ${from} to ${to}`;
  return {
    json: { from, to, differences, definitions, changes },
    lines: lines.length === 0 ? [`${head}: no relevant changes`] : [head, ...lines],
  };
}

/** These include the changes that were undone within the range. */
async function changesBetween(
  session: DebugSession,
  after: number,
  last: number,
): Promise<readonly TimelineLine[]> {
  const range = { changes: "true", from: `${after + 1}`, before: `${last}` };
  return (await fetchTimeline((view, query) => queryView(session, view, query), range)).lines;
}

function changeLines(changes: readonly TimelineLine[]): readonly string[] {
  if (changes.length === 0) return [];
  const title =
    changes.length > CHANGES_PRINTED_MAX
      ? `The last ${CHANGES_PRINTED_MAX} of ${changes.length} changes:`
      : "Changes:";
  return [title, ...changes.slice(-CHANGES_PRINTED_MAX).map((each) => `  ${eventLine(each)}`)];
}
