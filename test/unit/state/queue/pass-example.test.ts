// The example in the overview of src/state/scheduling/pass.ts.
import { expect, it } from "vitest";
import { Lab } from "./lab.ts";

it("offers, holds, backfills and preempts as the overview says", async () => {
  const lab = new Lab({ cpus: [4] });
  await lab.job("etl", 100, { cpus: 2, timeLimitSeconds: 100 });
  await lab.job("train", 50, { cpus: 2, instances: 2, gang: true });
  await lab.job("long", 500);
  await lab.job("short", 60, { timeLimitSeconds: 60 });
  await lab.job("eager", 500, { backfill: true });
  expect(lab.holders()).toEqual(["train"]);
  await lab.run(160);

  const starts = ["etl", "train", "long", "short", "eager"].map((name) => lab.starts(name));
  expect(starts).toEqual([[0], [101, 101], [151], [3], [4, 151]]);
  expect(lab.victims).toEqual(["eager backfill"]);
  const grants = lab.events.flatMap((event) =>
    event.kind === "PreemptionStarted" ? event.preemption.name : [],
  );
  expect(grants.slice(0, 4)).toEqual(["short", "eager", "train", "train"]);
});
