// The table that says which shards have passed on the current sources.
import type { FileResult } from "./results.ts";

export function summarize(
  shards: ReadonlyMap<string, readonly string[]>,
  results: ReadonlyMap<string, FileResult>,
): string {
  const lines = [...shards].map(([name, files]) => {
    const passed = files.filter((id) => results.get(id)?.passed === true);
    const failed = files.filter((id) => results.get(id)?.passed === false);
    const tests = passed.reduce((sum, id) => sum + (results.get(id)?.tests ?? 0), 0);
    const line = `${name.padEnd(22)}${passed.length} of ${files.length} files passed, with ${tests} tests`;
    return [line, ...failed.map((id) => `  failed: ${id}`)].join("\n");
  });
  const open = [...shards]
    .filter(([, files]) => !files.every((id) => results.get(id)?.passed))
    .map(([name]) => name);
  const verdict =
    open.length === 0
      ? "All shards have passed on these sources."
      : `Not yet passed on these sources: ${open.join(" ")}`;
  return `${[...lines, verdict].join("\n")}\n`;
}
