// The slowest tests run a part of their inputs or cases in CI. `npm run test:full` runs all of them.
// A use of IS_THOROUGH needs a reason above it (see test/suites/guards.ts).

export const IS_THOROUGH = process.env.TEPUI_THOROUGH === "1";

/** Returns how many of `all` random inputs to try. */
export function someOf(all: number): number {
  return IS_THOROUGH ? all : Math.ceil(all / 4);
}
