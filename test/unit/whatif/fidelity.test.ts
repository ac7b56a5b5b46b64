// Replays logs of real processes: that of test/system/scheduling/whatif-fidelity.test.ts, and a secured cluster's.
// Guards: nothing.
import { join } from "node:path";
import { expect, test } from "vitest";
import { locateRange } from "../../../src/host/log-source/locate.ts";
import { withLogSource } from "../../../src/host/log-source/open.ts";
import { readLogRange } from "../../../src/whatif/recording/log-range.ts";
import { whatif } from "../../../src/whatif/whatif.ts";
import { expectFaithful } from "../../support/whatif.ts";

async function replay(path: string) {
  const { snapshot, entries } = await withLogSource(
    join(import.meta.dirname, path),
    async (source) => {
      const { after, last } = await locateRange(source);
      return await readLogRange(source.dataDirectory, after, last);
    },
    { isCached: false },
  );
  const report = await whatif(snapshot, entries, {});
  if (!report.ok) throw new Error(report.error);
  return report.value;
}

test("runs with holds, gangs and preemption start when they did", async () => {
  const report = await replay("queue.tepui");
  expectFaithful(report);
  expect(report.baseline.namespaces).toMatchObject([
    { name: "lab", waiting: 0 },
    { name: "shop", started: 4, waiting: 0 },
  ]);
});

test("replays a secured cluster without its key", async () => {
  const { recorded, baseline } = await replay("../../forks/shop.tepui");
  expect(recorded.workloads.length).toBeGreaterThan(1);
  expect(baseline.workloads).toMatchObject(
    recorded.workloads.map(({ name, started, waiting }) => ({ name, started, waiting })),
  );
});
