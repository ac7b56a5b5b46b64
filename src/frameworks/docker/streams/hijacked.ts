// A client's hijacked connection: its stdin in one direction, and a process's output in the other.
import { type Duplex, PassThrough } from "node:stream";
import type { LogStream } from "../../../contract/task-logs.ts";
import { DetachKeyDetector, parseDetachKeys } from "../../sdk/agent/index.ts";
import { invalid } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { encodeOutput, RAW_STREAM, reportUnconfirmedAccess, send, streamContentType } from "./frames.ts";
import { DOCKER_HIJACK_LINGER_MS, DOCKER_INPUT_BUFFER_BYTES } from "./limits.ts";

const DEFAULT_DETACH_KEYS = parseDetachKeys("ctrl-p,ctrl-q");

/** @returns undefined for the default keys */
export function detachKeysOf(text: string | undefined): Uint8Array | undefined {
  try {
    return text ? parseDetachKeys(text) : undefined;
  } catch {
    throw invalid(`Invalid detach keys (${text}) provided`);
  }
}

export class HijackedClient {
  readonly #call: Call;
  readonly #socket: Duplex;
  readonly #hasTerminal: boolean;
  readonly #input = new PassThrough({ highWaterMark: DOCKER_INPUT_BUFFER_BYTES });
  readonly #ended = new AbortController();
  /** Aborted when the connection is closed or `end` is called, but not when the client only ends its input. */
  readonly signal: AbortSignal;

  constructor(call: Call, hasTerminal: boolean, hasInput: boolean) {
    const isUpgrade = call.request.headers.upgrade !== undefined;
    this.#call = call;
    this.#socket = call.hijack(isUpgrade ? streamContentType(hasTerminal, call.version) : RAW_STREAM);
    this.#hasTerminal = hasTerminal;
    this.signal = AbortSignal.any([call.signal, this.#ended.signal]);
    reportUnconfirmedAccess(call.response, hasTerminal, this.#socket);
    if (hasInput) this.#socket.pipe(this.#input);
    else this.#socket.resume();
    if (this.#socket.destroyed) this.#input.end();
    else this.#socket.once("close", () => this.#input.end());
  }

  write(stream: LogStream | "error", bytes: Uint8Array): Promise<void> {
    return send(this.#socket, encodeOutput(this.#hasTerminal, stream, bytes));
  }

  /** Shows the input to a listener without consuming it. @returns a function that removes the listener */
  peekInput(listener: (bytes: Buffer) => void): () => void {
    this.#socket.on("data", listener);
    return () => void this.#socket.off("data", listener);
  }

  /** Passes the client's input on until it ends or, with a terminal, contains the detach keys. */
  async copyInput(
    forward: (bytes: Uint8Array) => Promise<void>,
    detachKeys: Uint8Array = DEFAULT_DETACH_KEYS,
  ): Promise<"ended" | "detached"> {
    const detector = this.#hasTerminal ? new DetachKeyDetector(detachKeys) : undefined;
    for await (const bytes of this.#input.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const { rest, shouldDetach } = detector?.take(bytes) ?? { rest: bytes, shouldDetach: false };
      if (rest.length > 0) await forward(rest);
      if (shouldDetach) return "detached";
    }
    return "ended";
  }

  /** Further input is read and discarded: closing with unread input would reset the connection and lose output. */
  end(): void {
    if (this.#ended.signal.aborted) return;
    const socket = this.#socket;
    this.#ended.abort();
    socket.unpipe(this.#input).resume();
    this.#input.end();
    socket.end(() => {
      if (socket.destroyed) return;
      const timer = this.#call.engine.clock.after(DOCKER_HIJACK_LINGER_MS, () => socket.destroy());
      socket.once("close", () => timer.cancel());
    });
  }
}
