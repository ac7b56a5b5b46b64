// A trial of this file shows which mutants take effect while their module loads.
import { resolve } from "node:path";
import { test } from "vitest";
import { targetFiles } from "./targets.ts";

/** Importing one of these would run it. */
const ENTRY_POINT = /\b(main|worker)\.ts$/;

test("the targets load", async () => {
  for (const file of targetFiles()) if (!ENTRY_POINT.test(file)) await import(resolve(file));
});
