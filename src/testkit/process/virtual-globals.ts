// Patches timers, clocks, random sources, files and `fetch`. Code in a simulated process gets the simulated versions; all
// other code gets Node's. The patches are installed once, on import, because modules loaded later may capture these
// functions.
import nodeCrypto from "node:crypto";
import nodeFs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import nodeTimers from "node:timers";
import nodeTimersPromises from "node:timers/promises";
import { promisify } from "node:util";
import { SIMULATED_PLATFORM } from "../../frameworks/sdk/default-platform.ts";
import { randomUuid } from "../../kernel/random.ts";
import { currentProcess, type UserProcess } from "./user-process.ts";
import { virtualFetch } from "./virtual-fetch.ts";
import { type SleepOptions, sleep, ticks, toDelay, VirtualTimer } from "./virtual-timers.ts";

/** The simulated implementation of a function. */
type Virtual = (process: UserProcess, ...args: never[]) => unknown;
type Action = (...args: unknown[]) => unknown;

export function setUpGlobals(): void {
  for (const owner of [globalThis, nodeTimers]) setUpTimers(owner);
  replace(nodeTimersPromises, "setTimeout", sleepFor);
  replace(nodeTimersPromises, "setImmediate", sleepImmediate);
  replace(nodeTimersPromises, "setInterval", tickEvery);
  replace(nodeTimersPromises.scheduler, "wait", (process, delay: unknown, options?: SleepOptions) =>
    sleep(process, toDelay(delay), undefined, options),
  );
  replace(AbortSignal, "timeout", abortAfter);
  setUpClocks();
  setUpRandomness();
  for (const name of WHOLE_FILE_CALLS) trackFileCall(name);
  const { fetch } = globalThis;
  replace(globalThis, "fetch", (process, ...args: Parameters<typeof fetch>) =>
    virtualFetch(process, fetch, ...args),
  );
  // A worker thread has a bundle of its own, and its test may import a second copy of this module.
  const earlier: (() => unknown) | undefined = Reflect.get(globalThis, SIMULATED_PLATFORM);
  define(globalThis, SIMULATED_PLATFORM, () => currentProcess()?.platform ?? earlier?.());
  syncBuiltinESMExports();
}

function replace(owner: object, name: string, virtual: Virtual): object {
  const real = Reflect.get(owner, name) as Action;
  const patched = function (this: unknown, ...args: never[]): unknown {
    const process = currentProcess();
    return process === undefined ? real.call(this, ...args) : virtual(process, ...args);
  };
  define(owner, name, Object.assign(patched, real));
  return patched;
}

function define(owner: object, name: string | symbol, value: unknown): void {
  const { enumerable = true } = Object.getOwnPropertyDescriptor(owner, name) ?? {};
  Object.defineProperty(owner, name, { configurable: true, writable: true, enumerable, value });
}

const sleepFor: Virtual = (process, delay: unknown, value: unknown, options?: SleepOptions) =>
  sleep(process, toDelay(delay), value, options);
const sleepImmediate: Virtual = (process, value: unknown, options?: SleepOptions) =>
  sleep(process, 0, value, options);
const tickEvery: Virtual = (process, delay: unknown, value: unknown, options?: SleepOptions) =>
  ticks(process, toDelay(delay), value, options);

function setUpTimers(owner: object): void {
  const start =
    (isRepeated: boolean): Virtual =>
    (process, action: Action, delay?: unknown, ...args: readonly unknown[]) =>
      new VirtualTimer(process, () => action(...args), toDelay(delay), isRepeated);
  const startImmediate: Virtual = (process, action: Action, ...args: readonly unknown[]) =>
    new VirtualTimer(process, () => action(...args), 0, false);
  define(replace(owner, "setTimeout", start(false)), promisify.custom, callable(sleepFor, "setTimeout"));
  define(
    replace(owner, "setImmediate", startImmediate),
    promisify.custom,
    callable(sleepImmediate, "setImmediate"),
  );
  replace(owner, "setInterval", start(true));
  for (const name of ["clearTimeout", "clearInterval", "clearImmediate"]) {
    const real = Reflect.get(owner, name) as Action;
    define(owner, name, (timer: unknown) =>
      timer instanceof VirtualTimer ? void timer.close() : real(timer),
    );
  }
}

/** For `promisify`, which reads the custom function once and caches it. */
function callable(virtual: Virtual, name: "setTimeout" | "setImmediate"): Action {
  const owner = { real: nodeTimersPromises[name] };
  replace(owner, "real", virtual);
  return owner.real as Action;
}

function abortAfter(process: UserProcess, delay: unknown): AbortSignal {
  const controller = new AbortController();
  const reason = new DOMException("The operation was aborted due to timeout", "TimeoutError");
  process.clock.after(toDelay(delay), () => controller.abort(reason));
  return controller.signal;
}

/** Node runs each of these as one job that it does not list as an active resource, so `RealIoTracker` would miss it. */
const WHOLE_FILE_CALLS = ["readFile", "writeFile", "appendFile", "cp"] as const;

function trackFileCall(name: (typeof WHOLE_FILE_CALLS)[number]): void {
  const promised = nodeFs.promises[name] as (...args: unknown[]) => Promise<unknown>;
  const withCallback = nodeFs[name] as Action;
  replace(nodeFs.promises, name, ({ realIo }, ...args: unknown[]) =>
    args.some(mayWait) ? promised(...args) : realIo.track("files", promised(...args)),
  );
  replace(nodeFs, name, ({ realIo }, ...args: unknown[]) => {
    const callback = args.at(-1);
    if (typeof callback !== "function" || args.some(mayWait)) return withCallback(...args);
    const ended = Promise.withResolvers<void>();
    args[args.length - 1] = (...results: unknown[]) => {
      ended.resolve();
      callback(...results);
    };
    withCallback(...args);
    return void realIo.track("files", ended.promise);
  });
}

/** A stream or a filter may wait for virtual time, which therefore must not be frozen for the whole call. */
function mayWait(argument: unknown): boolean {
  return (
    typeof argument === "object" &&
    argument !== null &&
    (Symbol.asyncIterator in argument || ("filter" in argument && !ArrayBuffer.isView(argument)))
  );
}

function setUpClocks(): void {
  const RealDate = Date;
  replace(RealDate, "now", ({ clock }) => clock.wallMs());
  // A proxy, so that instances and static members are those of the real `Date`.
  const VirtualDate = new Proxy(RealDate, {
    construct: (target, args, newTarget) =>
      Reflect.construct(target, args.length === 0 ? [RealDate.now()] : args, newTarget) as Date,
    apply: () => new RealDate(RealDate.now()).toString(),
  });
  define(globalThis, "Date", VirtualDate);
  define(RealDate.prototype, "constructor", VirtualDate);
  replace(performance, "now", ({ clock }) => clock.monotonicMs());
  const { bigint } = process.hrtime;
  const hrtime = replace(process, "hrtime", ({ clock }, since: readonly [number, number] = [0, 0]) => {
    const elapsed = nanoseconds(clock.monotonicMs()) - BigInt(since[0]) * SECOND_NANOS - BigInt(since[1]);
    return [Number(elapsed / SECOND_NANOS), Number(elapsed % SECOND_NANOS)];
  });
  define(hrtime, "bigint", bigint);
  replace(hrtime, "bigint", ({ clock }) => nanoseconds(clock.monotonicMs()));
}

const SECOND_NANOS = 1_000_000_000n;

function nanoseconds(ms: number): bigint {
  return BigInt(Math.round(ms * 1_000_000));
}

function setUpRandomness(): void {
  const { webcrypto } = nodeCrypto;
  replace(Math, "random", fraction);
  replace(webcrypto, "getRandomValues", fill);
  for (const owner of [webcrypto, nodeCrypto])
    replace(owner, "randomUUID", ({ random }) => randomUuid(random));
  replace(nodeCrypto, "randomBytes", (process, size: number, done?: (error: null, bytes: Buffer) => void) => {
    const bytes = fill(process, Buffer.alloc(size));
    if (done === undefined) return bytes;
    process.clock.after(0, () => done(null, bytes));
    return undefined;
  });
  replace(nodeCrypto, "randomInt", (process, first: number, second?: number | Action, done?: Action) => {
    const [low, high] = typeof second === "number" ? [first, second] : [0, first];
    const value = low + Math.floor(fraction(process) * (high - low));
    const callback = typeof second === "function" ? second : done;
    if (callback === undefined) return value;
    process.clock.after(0, () => callback(null, value));
    return undefined;
  });
}

/** Returns a number in [0, 1) with 53 random bits. */
function fraction({ random }: UserProcess): number {
  return ((random.uint32() >>> 5) * 2 ** 26 + (random.uint32() >>> 6)) / 2 ** 53;
}

function fill<View extends ArrayBufferView>({ random }: UserProcess, view: View): View {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.uint32() >>> 24;
  return view;
}
