// An ordered, reliable message channel between the main thread and the Raft thread. Production uses a MessagePort.
// Simulations and tests use an in-process queue.
import type { Clock } from "../../kernel/ports.ts";

export interface Channel<Out, In> {
  /** @param transfer buffers in the message to transfer instead of copying */
  post(message: Out, transfer?: readonly ArrayBuffer[]): void;
  /** Call once, before the other side posts. */
  listen(onMessage: (message: In) => void): void;
}

/**
 * Creates both ends of a channel within one thread. Each message is delivered in its own tick of the receiver's clock.
 */
export function channelPair<A, B>(
  firstClock: Clock,
  secondClock: Clock,
): readonly [Channel<A, B>, Channel<B, A>] {
  const toFirst = new Mailbox<B>(firstClock);
  const toSecond = new Mailbox<A>(secondClock);
  return [
    { post: (message) => toSecond.post(message), listen: (on) => toFirst.listen(on) },
    { post: (message) => toFirst.post(message), listen: (on) => toSecond.listen(on) },
  ];
}

class Mailbox<Message> {
  readonly #clock: Clock;
  #onMessage: ((message: Message) => void) | null = null;
  #waiting: Message[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  listen(onMessage: (message: Message) => void): void {
    this.#onMessage = onMessage;
  }

  post(message: Message): void {
    this.#waiting.push(message);
    this.#clock.after(0, () => {
      const next = this.#waiting.shift();
      if (next !== undefined) this.#onMessage?.(next);
    });
  }
}

/** Copies the bytes into a buffer of their own. Transferring a view would transfer its whole underlying buffer. */
export function copyForTransfer(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bytes);
}
