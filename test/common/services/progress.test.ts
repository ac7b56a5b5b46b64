// The steps that the progress bar of a deployment shows.
// Guards: nothing.
import { expect } from "vitest";
import { clusterTests } from "../cluster/tests.ts";
import { appOf } from "./versions/observe.ts";

const test = clusterTests({});

test("the progress bar counts only the steps that launch or stop instances", async ({ admin }) => {
  const single = await admin.succeeds("service run web --cpus 0.1 --mem 32 -- sleep 900");
  expect(single.stdout + single.stderr).toMatch(/\] 0\/1 \/web$/m);

  const apps = [appOf("db", "v1"), appOf("front", "v1", { dependencies: ["/shop/db"] })];
  const ordered = await admin.succeeds("service apply -", apps);
  expect(ordered.stdout + ordered.stderr).toMatch(/\] 0\/\d+ \/shop\/db \(step 1 of 2\)$/m);
});
