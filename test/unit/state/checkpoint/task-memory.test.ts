// Memory per restored task, measured in a separate process.
// Guards: nothing.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";

const SCRIPT = fileURLToPath(new URL("../support/task-memory.ts", import.meta.url));
const TASKS = 20_000;

it("uses little memory: common values are shared and its strings retain no larger buffers", () => {
  const flags = ["--expose-gc", "--experimental-strip-types", "--no-warnings", SCRIPT, String(TASKS)];
  const measured = JSON.parse(execFileSync(process.execPath, flags, { encoding: "utf8" })) as unknown;
  expect(measured).toMatchObject({ tasks: TASKS });
  expect((measured as { readonly heapBytesEach: number }).heapBytesEach).toBeLessThan(680);
});
