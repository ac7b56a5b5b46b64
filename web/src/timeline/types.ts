// The responses of the history's `timeline` view.

export interface Subject {
  readonly type: string;
  /** Empty for several agents. */
  readonly id: string;
  readonly name: string;
  readonly frameworkId?: string;
}

export interface Line {
  readonly index: number;
  readonly wall: number;
  readonly kind: string;
  readonly text: string;
  readonly severity: string;
  readonly subject: Subject;
  readonly action: string;
  readonly by: string | null;
  readonly detail: string | null;
  /** The number of repeats, of which `first` is the oldest. */
  readonly count: number;
  readonly first: { readonly index: number; readonly wall: number };
  /** The repeats began on an older page. */
  readonly hasEarlier?: boolean;
}

export interface TimelineView {
  readonly lines: readonly Line[];
  readonly older: number | null;
  readonly later: readonly Line[];
  /** The log entries that the master lacks. */
  readonly missing?: readonly { readonly first: number; readonly last: number }[];
}

/** Stays the same while a line gains repeats, so that it keeps its focus and stays expanded. */
export function lineKey({ first, subject, action, by }: Line): string {
  return `${first.index} ${subject.id} ${action} ${by}`;
}

/** Repeated failures are listed where they began, as in `tepui events`. */
export function listedTime(line: Line | undefined): number {
  return (line?.kind === "failure" ? line.first : line)?.wall ?? NaN;
}
