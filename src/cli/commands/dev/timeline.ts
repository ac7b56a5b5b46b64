// The timeline printed after the example job of `tepui up`: one line per event, with the time since the start.

export interface Timeline {
  /** Only the first call for a key is recorded, so "first offer" can be noted on every offer. */
  note(key: string, text: string): void;
  /** Milliseconds between two events, or undefined if either is missing. */
  between(from: string, to: string): number | undefined;
  lines(): readonly string[];
}

export function createTimeline(): Timeline {
  const start = performance.now();
  const notes = new Map<string, { readonly at: number; readonly text: string }>();
  return {
    note(key, text) {
      if (!notes.has(key)) notes.set(key, { at: performance.now() - start, text });
    },
    between(from, to) {
      const a = notes.get(from);
      const b = notes.get(to);
      return a === undefined || b === undefined ? undefined : Math.round(b.at - a.at);
    },
    lines: () =>
      [...notes.values()].map(({ at, text }) => `${(at / 1000).toFixed(3).padStart(8)} s  ${text}`),
  };
}
