// The --whitelist file is read at startup and reloaded, and stays in effect while it is unreadable.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Whitelist, watchWhitelist } from "../../../../src/host/config/whitelist.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

let dir = "";
let file = "";
let whitelist: Whitelist | null = null;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-whitelist-"));
  file = join(dir, "hosts");
});
afterEach(async () => {
  whitelist?.stop();
  await rm(dir, { recursive: true });
});

test("reads one host per line, ignoring whitespace and empty lines", async () => {
  const text = 'h1\n  h2\t\r\n\n# rack 2\nh3, "h4"; #h5\n["::1"]\n';
  for (const content of [
    Buffer.from(text),
    Buffer.from(`\ufeff${text}`),
    Buffer.from(`\ufeff${text}`, "utf16le"),
  ]) {
    await writeFile(file, content);
    whitelist = await watchWhitelist(pathToFileURL(file).href, silentLogger);
    whitelist.stop();
    expect(whitelist.hosts()).toEqual(new Set(["h1", "h2", "h3", "h4", "::1"]));
  }
});

test("reloads the file, and keeps the list while it is unreadable", async () => {
  await writeFile(file, "h1");
  const warned: string[] = [];
  const logger = { ...silentLogger, warn: (event: string) => void warned.push(event) };
  const list = await watchWhitelist(file, logger, 5);
  whitelist = list;
  await writeFile(file, "h2\n");
  await vi.waitFor(() => expect(list.hosts()).toEqual(new Set(["h2"])));
  await rm(file);
  await vi.waitFor(() => expect(warned).toContain("failed to reload the whitelist"));
  expect(list.hosts()).toEqual(new Set(["h2"]));
});

test("allows all hosts without a file, and fails at startup if the file is missing", async () => {
  expect((await watchWhitelist(null, silentLogger)).hosts()).toBeNull();
  await expect(watchWhitelist(file, silentLogger)).rejects.toThrow("ENOENT");
});
