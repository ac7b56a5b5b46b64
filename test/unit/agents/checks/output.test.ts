// The capture of a failing check's output.
// Guards: access.
import { mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { CHECK_OUTPUT_INTERVAL_MS } from "../../../../src/agents/checks/limits.ts";
import { CaptureSchedule, captureTail } from "../../../../src/agents/checks/output.ts";
import { createHostSandboxes } from "../../../../src/agents/sandboxes/host-sandboxes.ts";
import { CHECK_OUTPUT_BYTES_MAX } from "../../../../src/kernel/agents/check-output.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";

test("captures only after a failure, and once per interval", () => {
  const [schedule, id] = [new CaptureSchedule(), asId<ContainerId>("c")];
  const taken = [0, 0.5, 1, 1.5, 2, 9].map((intervals) => {
    const isTaken = schedule.take(id, intervals * CHECK_OUTPUT_INTERVAL_MS);
    schedule.record(id, intervals < 2);
    return isTaken;
  });
  expect(taken).toEqual([false, true, false, true, false, false]);
});

test("keeps the end of a long output", async () => {
  const stdout = Readable.from([Buffer.alloc(100_000, "x"), Buffer.from("end")]);
  const tail = captureTail({ stdin: new PassThrough(), stdout, stderr: null, resize: async () => undefined });
  expect(await tail.read(new Promise(() => undefined))).toBe("end".padStart(CHECK_OUTPUT_BYTES_MAX, "x"));
});

test("replaces a link in the sandbox without writing to its target", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-check-output-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const sandboxes = createHostSandboxes(directory);
  const path = "slaves/a/frameworks/f/executors/e/runs/c";
  const [link, target] = [join(await sandboxes.create(path, null), "output"), join(directory, "other")];
  await writeFile(target, "kept");
  await symlink(target, link);
  await sandboxes.writeFile?.(path, "output", "new");
  expect([await readFile(link, "utf8"), await readFile(target, "utf8")]).toEqual(["new", "kept"]);
});
