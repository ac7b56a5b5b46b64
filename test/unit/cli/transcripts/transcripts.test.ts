// Each .txt file has commands and their expected output, and runs on an in-process cluster of its own. Its first line
// may hold the cluster's options. After an intended change, run with TRANSCRIPT_REWRITE=1 and review the diff.
// Guards: access.
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../../../common/cluster/cluster.ts";
import { Shell } from "./shell.ts";

const REWRITES = process.env.TRANSCRIPT_REWRITE === "1";
/** A user, a command, and its indented output. */
const STEP = /^(\w*)\$ (.*)\n((?: {2}.*\n)*)/gm;

test.each(globSync("*.txt", { cwd: import.meta.dirname }).sort())("%s", async (name) => {
  const path = join(import.meta.dirname, name);
  const text = readFileSync(path, "utf8");
  const cluster = await Cluster.start("in-process", JSON.parse(/^\{.*/.exec(text)?.[0] ?? "{}"));
  onTestFinished(() => cluster.destroy());
  const shell = new Shell(cluster);
  const steps: string[] = [];
  for (const [, user = "", line = "", expected] of text.matchAll(STEP)) {
    const lines = await cluster.run(() => shell.run(user, line));
    const output = lines.map((each) => `  ${each}\n`).join("");
    if (!REWRITES) expect(output, `${user}$ ${line}`).toBe(expected);
    steps.push(`${user}$ ${line}\n${output}`);
  }
  expect(steps).not.toEqual([]);
  if (REWRITES)
    writeFileSync(
      path,
      text.replace(STEP, () => steps.shift() ?? ""),
    );
});
