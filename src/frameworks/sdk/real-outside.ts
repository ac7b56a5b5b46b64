// The default platform: the real clock, randomness, sockets and files, or the simulated ones inside a simulation.
import { performance } from "node:perf_hooks";
import { openTransport } from "./http.ts";
import { realFiles } from "./id-file.ts";
import type { Outside, OutsideClock } from "./outside.ts";

/** Node fires timers with a longer delay immediately. Milliseconds. */
const DELAY_MS_MAX = 2_147_483_647;

const realClock: OutsideClock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, action) {
    const timer = setTimeout(action, Math.min(delayMs, DELAY_MS_MAX));
    return { cancel: () => clearTimeout(timer) };
  },
};

const REAL: Required<Outside> = {
  clock: realClock,
  random: { uint32: () => Math.floor(Math.random() * 2 ** 32) },
  connect: openTransport,
  files: realFiles,
};

/**
 * Under this global key, `tepui/simulation` installs a function that returns the calling code's simulated platform, if
 * any.
 */
export const SURROUNDINGS: unique symbol = Symbol.for("tepui.surroundings");

/** Fills in the missing parts from the enclosing simulation or, outside of one, from the real platform. */
export function outsideOf(given: Partial<Outside> = {}): Required<Outside> {
  return { ...REAL, ...surroundings(), ...given };
}

/** Whether the calling code runs in a simulation. */
export function isSimulated(): boolean {
  return surroundings() !== undefined;
}

function surroundings(): Partial<Outside> | undefined {
  const here: unknown = Reflect.get(globalThis, SURROUNDINGS);
  return typeof here === "function" ? (here() as Partial<Outside> | undefined) : undefined;
}
