// An on-call engineer's errands, in Chromium on a secured cluster. Each reaches its answer within two clicks of the
// overview, and leaves the cluster healthy.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { type Errand, type ErrandSite, startErrandSite } from "./errand-site.ts";

const ERRANDS = join(import.meta.dirname, "errands");
let site: ErrandSite;

beforeAll(async () => {
  site = await startErrandSite();
}, 300_000);
afterAll(() => site?.destroy());

for (const file of readdirSync(ERRANDS).sort()) {
  const { errands }: { errands: readonly Errand[] } = await import(join(ERRANDS, file));
  for (const errand of errands) test(errand.name, () => site.attempt(errand));
}
