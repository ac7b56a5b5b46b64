// The atomic replacement of a file.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { replaceFile, replaceFileSync } from "../../../../src/files/replace.ts";

test.each([replaceFile, replaceFileSync])(
  "$name sets the mode, and a failure leaves no temporary file",
  async (replace) => {
    const directory = mkdtempSync(join(tmpdir(), "tepui-replace-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "file");
    writeFileSync(file, "old", { mode: 0o644 });
    await replace(file, "new", { mode: 0o600 });
    expect([readFileSync(file, "utf8"), statSync(file).mode & 0o777]).toEqual(["new", 0o600]);
    mkdirSync(join(directory, "taken"));
    await expect(async () => await replace(join(directory, "taken"), "new")).rejects.toThrow("EISDIR");
    expect(readdirSync(directory)).toEqual(["file", "taken"]);
  },
);
