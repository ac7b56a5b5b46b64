// Collapses consecutive similar marks, such as a thousand agent registrations, into one line.

interface MarkText {
  readonly kind: string;
  readonly text: string;
}

export interface MarkGroup<Mark> {
  /** The newest mark of the group. */
  readonly mark: Mark;
  readonly others: number;
}

/** Groups up to this size are not collapsed. */
const EXPANDED_MAX = 3;

/** @param marks sorted newest first, as is the result */
export function groupMarks<Mark extends MarkText>(marks: readonly Mark[]): readonly MarkGroup<Mark>[] {
  const groups: Mark[][] = [];
  for (const mark of marks) {
    const last = groups.at(-1);
    if (last?.[0] !== undefined && groupKey(last[0]) === groupKey(mark)) last.push(mark);
    else groups.push([mark]);
  }
  return groups.flatMap((group) => {
    const visible = group.length > EXPANDED_MAX ? group.slice(0, 1) : group;
    return visible.map((mark) => ({ mark, others: group.length - visible.length }));
  });
}

/** Ignores the name of the agent or task, which is the second word of the text. */
function groupKey({ kind, text }: MarkText): string {
  const [subject = "", , ...rest] = text.split(" ");
  return kind === "agent" || kind === "failure" ? [kind, subject, ...rest].join(" ") : text;
}
