// The default platform: the real clock, randomness, sockets and files, or the simulated ones inside a simulation.
import { performance } from "node:perf_hooks";
import type { Platform, PlatformClock } from "./platform.ts";
import { realFiles } from "./scheduler/id-file.ts";
import { openTransport } from "./transport/http.ts";

/** Node fires timers with a longer delay immediately. Milliseconds. */
const DELAY_MS_MAX = 2_147_483_647;

const realClock: PlatformClock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, action) {
    const timer = setTimeout(action, Math.min(delayMs, DELAY_MS_MAX));
    return { cancel: () => clearTimeout(timer) };
  },
};

const REAL_PLATFORM: Required<Platform> = {
  clock: realClock,
  random: { uint32: () => Math.floor(Math.random() * 2 ** 32) },
  connect: openTransport,
  files: realFiles,
};

/**
 * Under this global key, `tepui/simulation` installs a function that returns the calling code's simulated platform, if
 * any.
 */
export const SIMULATED_PLATFORM: unique symbol = Symbol.for("tepui.surroundings");

/** Fills in the missing parts from the enclosing simulation or, outside of one, from the real platform. */
export function resolvePlatform(overrides: Partial<Platform> = {}): Required<Platform> {
  return { ...REAL_PLATFORM, ...simulatedPlatform(), ...overrides };
}

/** Whether the calling code runs in a simulation. */
export function isSimulated(): boolean {
  return simulatedPlatform() !== undefined;
}

function simulatedPlatform(): Partial<Platform> | undefined {
  const lookup: unknown = Reflect.get(globalThis, SIMULATED_PLATFORM);
  return typeof lookup === "function" ? (lookup() as Partial<Platform> | undefined) : undefined;
}
