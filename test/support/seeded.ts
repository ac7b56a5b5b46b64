// fast-check with a fixed seed, so that results are reproducible. Set TEPUI_SEED=N or TEPUI_SEED=any to try other
// inputs.
import * as fc from "fast-check";

const setting = process.env.TEPUI_SEED?.trim() || "1";
if (!/^(any|-?\d+)$/.test(setting))
  throw new Error(`TEPUI_SEED must be an integer or "any", not "${setting}"`);

export const SEED = setting === "any" ? Math.floor(Math.random() * 2 ** 31) : Number(setting);

fc.configureGlobal({ seed: SEED });

export { fc };
