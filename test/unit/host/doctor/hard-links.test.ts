// The check of fs.protected_hardlinks. It reads a copy, because a test must not change the kernel's setting.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkHardLinks } from "../../../../src/host/doctor/hard-links.ts";

test.each([
  ["0", [{ status: "warning", message: expect.stringContaining("fs.protected_hardlinks is 0") }]],
  ["1", []],
])("fs.protected_hardlinks=%s", async (value, findings) => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-doctor-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, "setting"), `${value}\n`);
  expect(await checkHardLinks(join(dir, "setting"))).toMatchObject(findings);
});
