// The slowest tests run a part of their inputs or cases in CI. `npm run test:full` runs all of them.

export const IS_THOROUGH = process.env.TEPUI_THOROUGH === "1";

/** Returns how many of `all` random inputs to try. */
export function someOf(all: number): number {
  return IS_THOROUGH ? all : Math.ceil(all / 4);
}
