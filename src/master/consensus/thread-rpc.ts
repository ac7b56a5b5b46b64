// Bidirectional RPC between two threads, with pull-based byte streams.
import { copyForTransfer } from "./channel.ts";
import { deserializeError, type SerializedError, serializeError } from "./serialized-error.ts";

/** Identifies a byte stream that the other thread reads chunk by chunk. */
export type StreamId = number & { readonly stream: true };

export type RpcMessage =
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly argument: unknown }
  | { readonly kind: "result"; readonly id: number; readonly value: unknown }
  | { readonly kind: "error"; readonly id: number; readonly error: SerializedError }
  | { readonly kind: "pull"; readonly id: number; readonly stream: StreamId }
  /** The reader cancels the stream. */
  | { readonly kind: "cancel"; readonly stream: StreamId };

/** The methods that one side serves. Each takes one argument. */
export type RpcHandlers = { readonly [name: string]: (argument: never) => Promise<unknown> };

interface PendingCall {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class ThreadRpc<Remote extends RpcHandlers> {
  readonly #post: (message: RpcMessage, transfer?: readonly ArrayBuffer[]) => void;
  readonly #handlers: RpcHandlers;
  readonly #pending: Map<number, PendingCall> = new Map();
  readonly #streams: Map<StreamId, AsyncIterator<Uint8Array>> = new Map();
  #nextId = 1;
  #closeError: Error | null = null;

  constructor(post: (message: RpcMessage, transfer?: readonly ArrayBuffer[]) => void, handlers: RpcHandlers) {
    this.#post = post;
    this.#handlers = handlers;
  }

  call<Name extends keyof Remote & string>(
    name: Name,
    argument: Parameters<Remote[Name]>[0],
  ): ReturnType<Remote[Name]> {
    return this.#send((id) => ({ kind: "call", id, name, argument })) as ReturnType<Remote[Name]>;
  }

  /** Registers a stream and returns its id. The other thread must read or cancel it. */
  openStream(chunks: AsyncIterable<Uint8Array>): StreamId {
    const stream = this.#nextId++ as StreamId;
    this.#streams.set(stream, chunks[Symbol.asyncIterator]());
    return stream;
  }

  /** Reads a stream that the other thread has registered. */
  async *readStream(stream: StreamId): AsyncGenerator<Uint8Array> {
    let isDone = false;
    try {
      for (;;) {
        const chunk = await this.#send((id) => ({ kind: "pull", id, stream }));
        isDone = !(chunk instanceof Uint8Array);
        if (!(chunk instanceof Uint8Array)) return;
        yield chunk;
      }
    } catch (error) {
      isDone = true;
      throw error;
    } finally {
      if (!isDone) this.#post({ kind: "cancel", stream });
    }
  }

  /** Closes a local stream. Further reads return no data. */
  closeStream(stream: StreamId): void {
    const chunks = this.#streams.get(stream);
    this.#streams.delete(stream);
    void chunks?.return?.().catch(() => undefined);
  }

  onMessage(message: RpcMessage): void {
    if (message.kind === "call") void this.#respond(message.id, () => this.#invoke(message));
    else if (message.kind === "pull") void this.#respond(message.id, () => this.#nextChunk(message.stream));
    else if (message.kind === "cancel") this.closeStream(message.stream);
    else this.#settle(message);
  }

  /** Rejects all pending and future calls. */
  close(error: Error): void {
    this.#closeError = error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
    for (const stream of [...this.#streams.keys()]) this.closeStream(stream);
  }

  #send(message: (id: number) => RpcMessage): Promise<unknown> {
    if (this.#closeError !== null) return Promise.reject(this.#closeError);
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      this.#post(message(id));
    });
  }

  #settle(message: Extract<RpcMessage, { kind: "result" | "error" }>): void {
    const pending = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if (message.kind === "result") pending?.resolve(message.value);
    else pending?.reject(deserializeError(message.error));
  }

  async #respond(id: number, make: () => Promise<unknown>): Promise<void> {
    try {
      const value = await make();
      const transfer =
        value instanceof Uint8Array && value.buffer instanceof ArrayBuffer ? [value.buffer] : [];
      this.#post({ kind: "result", id, value }, transfer);
    } catch (error) {
      this.#post({ kind: "error", id, error: serializeError(error) });
    }
  }

  #invoke({ name, argument }: Extract<RpcMessage, { kind: "call" }>): Promise<unknown> {
    const handler = this.#handlers[name];
    if (handler === undefined) return Promise.reject(new Error(`no handler for "${name}"`));
    return handler(argument as never);
  }

  /** Returns null at the end of the stream. */
  async #nextChunk(stream: StreamId): Promise<Uint8Array | null> {
    const next = await this.#streams.get(stream)?.next();
    if (next !== undefined && next.done !== true) return copyForTransfer(next.value);
    this.#streams.delete(stream);
    return null;
  }
}
