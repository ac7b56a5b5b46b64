// Node's timer API in virtual time.
import { AsyncLocalStorage } from "node:async_hooks";
import type { Timer } from "../../kernel/ports.ts";
import type { UserProcess } from "./user-process.ts";

/** Node replaces longer delays with 1 ms. */
const DELAY_MS_MAX = 2_147_483_647;

/** The handle returned by `setTimeout`, `setInterval` and `setImmediate`. */
export class VirtualTimer {
  readonly #process: UserProcess;
  readonly #delayMs: number;
  readonly #isRepeated: boolean;
  readonly #action: () => void;
  #timer: Timer | null = null;
  #isReferenced = true;
  #isClosed = false;

  constructor(process: UserProcess, action: () => void, delayMs: number, isRepeated: boolean) {
    this.#process = process;
    this.#delayMs = delayMs;
    this.#isRepeated = isRepeated;
    // Preserves the caller's other AsyncLocalStorage contexts.
    const enter = AsyncLocalStorage.snapshot();
    this.#action = () => enter(action);
    this.#start();
  }

  #start(): void {
    this.#timer = this.#process.clock.after(this.#delayMs, () => {
      if (this.#isRepeated) this.#start();
      else this.#timer = null;
      this.#action();
    });
  }

  close(): this {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = null;
    return this;
  }

  /** Restarts the timer even if it has fired, as Node does. */
  refresh(): this {
    if (this.#isClosed) return this;
    this.#timer?.cancel();
    this.#start();
    return this;
  }

  ref(): this {
    this.#isReferenced = true;
    return this;
  }

  unref(): this {
    this.#isReferenced = false;
    return this;
  }

  hasRef(): boolean {
    return this.#isReferenced;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Coerces a delay as Node does. */
export function toDelay(value: unknown): number {
  const delay = Number(value);
  return delay >= 1 && delay <= DELAY_MS_MAX ? delay : 1;
}

/** Options of the functions in `node:timers/promises`. */
export interface SleepOptions {
  readonly signal?: AbortSignal;
}

/** `setTimeout` of `node:timers/promises`, in virtual time. */
export function sleep<Value>(
  process: UserProcess,
  delayMs: number,
  value: Value,
  { signal }: SleepOptions = {},
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      timer.close();
      reject(abortError(signal));
    };
    const timer = new VirtualTimer(
      process,
      () => {
        signal?.removeEventListener("abort", onAbort);
        resolve(value);
      },
      delayMs,
      false,
    );
    if (signal?.aborted === true) onAbort();
    else signal?.addEventListener("abort", onAbort, { once: true });
  });
}

function abortError(signal: AbortSignal | undefined): Error {
  const error = new Error("The operation was aborted", { cause: signal?.reason });
  return Object.assign(error, { name: "AbortError", code: "ABORT_ERR" });
}

/** `setInterval` of `node:timers/promises`. */
export async function* ticks<Value>(
  process: UserProcess,
  delayMs: number,
  value: Value,
  options: SleepOptions = {},
): AsyncGenerator<Value> {
  for (;;) yield await sleep(process, delayMs, value, options);
}
