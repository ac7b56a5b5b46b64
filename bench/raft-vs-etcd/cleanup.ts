// Cleanup actions that must run however the benchmark ends: stopping processes and removing data directories.

export interface Cleanup {
  /** @returns a function that runs the action now, at most once */
  add(undo: () => Promise<void>): () => Promise<void>;
  /** Runs all remaining actions. */
  run(): Promise<void>;
}

export function createCleanup(): Cleanup {
  const left = new Set<() => Promise<void>>();
  const take = async (undo: () => Promise<void>): Promise<void> => {
    if (left.delete(undo)) await undo();
  };
  return {
    add(undo) {
      left.add(undo);
      return () => take(undo);
    },
    async run() {
      await Promise.allSettled([...left].map(take));
    },
  };
}
