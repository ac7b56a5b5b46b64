// A trial of this file shows which mutants take effect while their module loads.
import { globSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "vitest";
import { TARGETS } from "./targets.ts";

test("the targets load", async () => {
  for (const file of globSync(TARGETS)) await import(resolve(file));
});
