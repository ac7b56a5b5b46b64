// Calls in both directions between a daemon and its companion, as lines of JSON. Calls start in the order in which they
// were sent. Different releases exchange `attach` (see launch.ts), so the format must stay compatible.
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { errorMessage } from "../../kernel/errors.ts";

export type Methods = Readonly<Record<string, (argument: never) => unknown>>;

interface Message {
  readonly id: number;
  /** Absent in a response. */
  readonly method?: string;
  readonly value?: unknown;
  readonly error?: { readonly message: string; readonly code?: string | undefined };
}

const CLOSED = { message: "the connection between the daemon and its companion process has closed" };

/** It keeps the process alive only while a call waits for its response. */
export class Channel<Remote extends Methods> {
  readonly closed: Promise<void>;
  /** What the other process may call. */
  methods: Methods;
  readonly #socket: Socket;
  readonly #pending = new Map<number, (response: Omit<Message, "id">) => void>();
  #lastId = 0;

  constructor(socket: Socket, methods: Methods) {
    this.#socket = socket.unref().on("error", () => undefined);
    this.methods = methods;
    createInterface({ input: socket })
      .on("error", () => undefined)
      // The last line of a killed process may be incomplete.
      .on("line", (line) => void this.#receive(line).catch(() => this.close()));
    this.closed = new Promise<void>((resolve) => socket.once("close", resolve)).then(() => {
      for (const settle of this.#pending.values()) settle({ error: CLOSED });
    });
  }

  /** Rejects with the message and the code of the method's error, or when the connection closes. */
  call<Name extends keyof Remote & string>(
    method: Name,
    value: Parameters<Remote[Name]>[0],
  ): Promise<Awaited<ReturnType<Remote[Name]>>> {
    if (this.#socket.destroyed) return Promise.reject(new Error(CLOSED.message));
    const id = ++this.#lastId;
    this.#socket.ref();
    this.#send({ id, method, value });
    return new Promise((resolve, reject) => {
      this.#pending.set(id, ({ value: result, error }) => {
        this.#pending.delete(id);
        if (this.#pending.size === 0) this.#socket.unref();
        if (error === undefined) resolve(result as Awaited<ReturnType<Remote[Name]>>);
        else reject(Object.assign(new Error(error.message), error));
      });
    });
  }

  /** Like `call`, but ignores the result and any error. */
  async notify<Name extends keyof Remote & string>(
    method: Name,
    value: Parameters<Remote[Name]>[0],
  ): Promise<void> {
    await this.call(method, value).catch(() => undefined);
  }

  close(): void {
    this.#socket.destroy();
  }

  async #receive(line: string): Promise<void> {
    const { id, method, ...content } = JSON.parse(line) as Message;
    if (method === undefined) return this.#pending.get(id)?.(content);
    try {
      const run = this.methods[method];
      if (run === undefined) throw new Error(`unknown method ${method}`);
      this.#send({ id, value: await run(content.value as never) });
    } catch (error) {
      this.#send({
        id,
        error: { message: errorMessage(error), code: (error as NodeJS.ErrnoException).code },
      });
    }
  }

  #send(message: Message): void {
    if (this.#socket.writable) this.#socket.write(`${JSON.stringify(message)}\n`);
  }
}
