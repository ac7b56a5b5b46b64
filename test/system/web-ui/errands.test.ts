// An on-call engineer's errands, in Chromium on a secured cluster. Each reaches its answer within two clicks of the
// overview, and leaves the cluster healthy.
// Guards: nothing.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import { type Errand, type ErrandRunner, startErrandSite } from "./errand-site.ts";

const ERRANDS = join(import.meta.dirname, "errands");
/** One errand uses the CPU while the other waits for a backoff or a sample. More lanes only starve each other. */
const LANES = [0, 1];
const OPTIONS = { concurrent: false, timeout: 300_000 };
let site: ErrandRunner;

beforeAll(async () => {
  site = await startErrandSite();
});
afterAll(() => site?.destroy());

const errands: Errand[] = [];
for (const file of readdirSync(ERRANDS).sort()) errands.push(...(await import(join(ERRANDS, file))).errands);

const register = (errand: Errand) => test(errand.name, OPTIONS, () => site.attempt(errand));
const overlapping = errands.filter(({ isExclusive }) => !isExclusive);
for (const lane of LANES)
  describe.concurrent(`lane ${lane}`, () => {
    for (const errand of overlapping.filter((_, i) => i % LANES.length === lane)) register(errand);
  });
for (const errand of errands.filter(({ isExclusive }) => isExclusive)) register(errand);
