// Streams a local snapshot to storage. After the last chunk it waits for the snapshot queue, so that the snapshot is
// published while the previous one is not being read.

/** Aborts the write of a superseded snapshot. Storage is left unchanged. */
export class SnapshotOvertaken extends Error {
  constructor() {
    super("a newer snapshot has superseded this one");
    this.name = "SnapshotSupersededError";
  }
}

type Pieces = Iterator<Uint8Array> | AsyncIterator<Uint8Array>;

export class SnapshotSave {
  private readonly data: Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  private readonly turn: () => Promise<(() => void) | null>;
  private isAbandoned = false;
  private onAbandon: () => void = () => undefined;
  private onEnd: () => void = () => undefined;

  /**
   * @param acquire resolves with a function that releases the queue, or with null if the snapshot must not be published
   */
  constructor(
    data: Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    turn: () => Promise<(() => void) | null>,
  ) {
    this.data = data;
    this.turn = turn;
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
    else yield* this.given(iteratorOf(this.data));
    const turn = this.turn();
    const end = await this.unlessAbandoned(turn);
    if (end === "abandoned") void turn.then((late) => late?.());
    if (end === "abandoned" || end === null) throw new SnapshotOvertaken();
    this.onEnd = end;
  }

  private async *given(pieces: Pieces): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const next = await this.unlessAbandoned(pieces.next());
        if (next === "abandoned") throw new SnapshotOvertaken();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      giveUp(pieces);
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

function iteratorOf(data: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Pieces {
  return Symbol.asyncIterator in data ? data[Symbol.asyncIterator]() : data[Symbol.iterator]();
}

/** Closes the iterator without waiting, and ignores a rejection. */
function giveUp(pieces: Pieces): void {
  const ended = pieces.return?.();
  if (ended instanceof Promise) ended.catch(() => undefined);
}
