// Bidirectional RPC between two threads, with pull-based byte streams.
import { ownBytes } from "./channel.ts";
import { asError, type FailureNote, noteOf } from "./failures.ts";

/** Identifies a byte stream that the other thread reads chunk by chunk. */
export type StreamId = number & { readonly stream: true };

export type CallMessage =
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly argument: unknown }
  | { readonly kind: "answer"; readonly id: number; readonly value: unknown }
  | { readonly kind: "failure"; readonly id: number; readonly note: FailureNote }
  | { readonly kind: "pull"; readonly id: number; readonly stream: StreamId }
  /** The reader cancels the stream. */
  | { readonly kind: "drop"; readonly stream: StreamId };

/** The methods that one side serves. Each takes one argument. */
export type Answers = { readonly [name: string]: (argument: never) => Promise<unknown> };

interface Waiting {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class ThreadCalls<Theirs extends Answers> {
  readonly #post: (message: CallMessage, moved?: readonly ArrayBuffer[]) => void;
  readonly #answers: Answers;
  readonly #waiting: Map<number, Waiting> = new Map();
  readonly #lent: Map<StreamId, AsyncIterator<Uint8Array>> = new Map();
  #nextId = 1;
  #ended: Error | null = null;

  constructor(post: (message: CallMessage, moved?: readonly ArrayBuffer[]) => void, answers: Answers) {
    this.#post = post;
    this.#answers = answers;
  }

  ask<Name extends keyof Theirs & string>(
    name: Name,
    argument: Parameters<Theirs[Name]>[0],
  ): ReturnType<Theirs[Name]> {
    return this.#send((id) => ({ kind: "call", id, name, argument })) as ReturnType<Theirs[Name]>;
  }

  /** Registers a stream and returns its id. The other thread must read or cancel it. */
  lend(chunks: AsyncIterable<Uint8Array>): StreamId {
    const stream = this.#nextId++ as StreamId;
    this.#lent.set(stream, chunks[Symbol.asyncIterator]());
    return stream;
  }

  /** Reads a stream that the other thread has registered. */
  async *pull(stream: StreamId): AsyncGenerator<Uint8Array> {
    let isOver = false;
    try {
      for (;;) {
        const piece = await this.#send((id) => ({ kind: "pull", id, stream }));
        isOver = !(piece instanceof Uint8Array);
        if (!(piece instanceof Uint8Array)) return;
        yield piece;
      }
    } catch (error) {
      isOver = true;
      throw error;
    } finally {
      if (!isOver) this.#post({ kind: "drop", stream });
    }
  }

  /** Closes a local stream. Further reads return no data. */
  takeBack(stream: StreamId): void {
    const chunks = this.#lent.get(stream);
    this.#lent.delete(stream);
    void chunks?.return?.().catch(() => undefined);
  }

  onMessage(message: CallMessage): void {
    if (message.kind === "call") void this.#answer(message.id, () => this.#callOwn(message));
    else if (message.kind === "pull") void this.#answer(message.id, () => this.#nextPiece(message.stream));
    else if (message.kind === "drop") this.takeBack(message.stream);
    else this.#settle(message);
  }

  /** Rejects all pending and future calls. */
  end(error: Error): void {
    this.#ended = error;
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
    for (const stream of [...this.#lent.keys()]) this.takeBack(stream);
  }

  #send(message: (id: number) => CallMessage): Promise<unknown> {
    if (this.#ended !== null) return Promise.reject(this.#ended);
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#post(message(id));
    });
  }

  #settle(message: Extract<CallMessage, { kind: "answer" | "failure" }>): void {
    const waiting = this.#waiting.get(message.id);
    this.#waiting.delete(message.id);
    if (message.kind === "answer") waiting?.resolve(message.value);
    else waiting?.reject(asError(message.note));
  }

  async #answer(id: number, make: () => Promise<unknown>): Promise<void> {
    try {
      const value = await make();
      const moved = value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : [];
      this.#post({ kind: "answer", id, value }, moved);
    } catch (error) {
      this.#post({ kind: "failure", id, note: noteOf(error) });
    }
  }

  #callOwn({ name, argument }: Extract<CallMessage, { kind: "call" }>): Promise<unknown> {
    const answer = this.#answers[name];
    if (answer === undefined) return Promise.reject(new Error(`no handler for "${name}"`));
    return answer(argument as never);
  }

  /** Returns null at the end of the stream. */
  async #nextPiece(stream: StreamId): Promise<Uint8Array | null> {
    const next = await this.#lent.get(stream)?.next();
    if (next !== undefined && next.done !== true) return ownBytes(next.value);
    this.#lent.delete(stream);
    return null;
  }
}
