// The responses of the history's `timeline` view.
import type { View } from "../api/views.ts";

export type Subject = Line["subject"];

type Listed = View<"timeline">["lines"][number];
/** The lines of a regression have neither of the two fields. */
export type Line = Omit<Listed, "hasEarlier" | "change"> & Partial<Pick<Listed, "hasEarlier">>;

/** Stays the same while a line gains repeats, so that it keeps its focus and stays expanded. */
export function lineKey({ first, subject, action, by }: Line): string {
  return `${first.index} ${subject.id} ${action} ${by}`;
}

/** Repeated failures are listed where they began, as in `tepui events`. */
export function listedTime(line: Line | undefined): number {
  return (line?.kind === "failure" ? line.first : line)?.wall ?? NaN;
}
