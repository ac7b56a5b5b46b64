// Golden tests: each *.txt file contains commands and the cores' expected output. RAFT_REWRITE=1 regenerates the
// output; review the diff afterwards.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { rerun } from "./interpreter.ts";

const dir = import.meta.dirname;
const scripts = readdirSync(dir).filter((name) => name.endsWith(".txt"));

describe("scripts", () => {
  it("exist", () => {
    expect(scripts.length).toBeGreaterThanOrEqual(6);
  });

  it.each(scripts)("%s produces its recorded output", (name) => {
    const path = join(dir, name);
    const written = readFileSync(path, "utf8");
    const trace = rerun(written);
    if (process.env.RAFT_REWRITE === "1") writeFileSync(path, trace);
    else expect(trace).toBe(written);
  });
});
