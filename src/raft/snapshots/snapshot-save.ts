// Streams a local snapshot to storage. After the last chunk it waits for the snapshot queue, so that the snapshot is
// published while the previous one is not being read.

/** Aborts the write of a superseded snapshot. Storage is left unchanged. */
export class SnapshotSupersededError extends Error {
  constructor() {
    super("a newer snapshot has superseded this one");
    this.name = "SnapshotSupersededError";
  }
}

type ChunkIterator = Iterator<Uint8Array> | AsyncIterator<Uint8Array>;

export class SnapshotSave {
  private readonly data: Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  private readonly acquire: () => Promise<(() => void) | null>;
  private isAbandoned = false;
  private onAbandon: () => void = () => undefined;
  private onEnd: () => void = () => undefined;

  /**
   * @param acquire resolves with a function that releases the queue, or with null if the snapshot must not be published
   */
  constructor(
    data: Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    acquire: () => Promise<(() => void) | null>,
  ) {
    this.data = data;
    this.acquire = acquire;
  }

  /** Makes the stream throw SnapshotSupersededError without waiting for the next chunk. */
  abandon(): void {
    this.isAbandoned = true;
    this.onAbandon();
  }

  /** Releases the queue after the snapshot was published or aborted. */
  end(): void {
    this.onEnd();
  }

  /** The stream for storage, which publishes the snapshot when it ends. It ends only while holding the queue. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    if (this.data instanceof Uint8Array) yield this.data;
    else yield* this.readChunks(iteratorOf(this.data));
    const acquire = this.acquire();
    const release = await this.unlessAbandoned(acquire);
    if (release === "abandoned") void acquire.then((late) => late?.());
    if (release === "abandoned" || release === null) throw new SnapshotSupersededError();
    this.onEnd = release;
  }

  private async *readChunks(iterator: ChunkIterator): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const next = await this.unlessAbandoned(iterator.next());
        if (next === "abandoned") throw new SnapshotSupersededError();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      closeIterator(iterator);
    }
  }

  /**
   * Uses a new promise for each wait. Racing against one shared promise would retain every chunk until the save ends.
   */
  private unlessAbandoned<T>(awaited: T | PromiseLike<T>): Promise<T | "abandoned"> {
    return new Promise((resolve, reject) => {
      this.onAbandon = () => resolve("abandoned");
      if (this.isAbandoned) this.onAbandon();
      Promise.resolve(awaited).then(resolve, reject);
    });
  }
}

function iteratorOf(data: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): ChunkIterator {
  return Symbol.asyncIterator in data ? data[Symbol.asyncIterator]() : data[Symbol.iterator]();
}

/** Closes the iterator without waiting, and ignores a rejection. */
function closeIterator(iterator: ChunkIterator): void {
  const ended = iterator.return?.();
  if (ended instanceof Promise) ended.catch(() => undefined);
}
