// The cases of the sandbox and fetcher unit tests that need root, bzip2 or xz.
// Guards: access.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { chmod, lstat, mkdir, mkdtemp, readdir, readFile, readlink, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { createFetcher } from "../../../src/agents/fetcher/fetcher.ts";
import { createHostSandboxes } from "../../../src/agents/sandboxes/host-sandboxes.ts";
import { type Entry, tarOf } from "../../unit/agents/fetcher/archives.ts";

const NOBODY_UID = 65_534;
const ENTRIES: readonly Entry[] = [
  { path: "d", type: "Directory" },
  { path: "d/run", text: "run", mode: 0o4777 },
  { path: "d/link", type: "SymbolicLink", target: "../top" },
  { path: "top", text: "top" },
  { path: "ünï", text: "top" },
];

let dir: string;
let sandbox: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-sandbox-"));
  // The task's user reads files from this directory.
  await chmod(dir, 0o755);
  sandbox = join(dir, "sandbox");
  await mkdir(sandbox);
});

afterEach(() => rm(dir, { recursive: true }));

/** Serves one file until the test finishes, and returns its URL. */
async function serveFile(name: string, content: Buffer): Promise<string> {
  const server = createServer((_, response) => response.end(content)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`;
}

async function fetchAs(user: string | null, ...values: string[]): Promise<void> {
  const fetcher = createFetcher({ cacheDir: join(dir, "cache"), environment: {} });
  const uris = values.map((value) => ({ value }));
  await fetcher.fetch({ sandbox, user, uris }, new AbortController().signal);
}

test("a sandbox is owned by its task's user, or by root if that user does not exist", async () => {
  const sandboxes = createHostSandboxes(dir);
  expect((await lstat(await sandboxes.create("a/runs/1", "nobody"))).uid).toBe(NOBODY_UID);
  expect((await lstat(await sandboxes.create("a/runs/2", "no-such-user"))).uid).toBe(0);
});

test("the fetcher reads local files as the task's user, who owns every fetched file", async () => {
  await writeFile(join(dir, "open"), "open");
  await writeFile(join(dir, "secret"), "secret", { mode: 0o600 });
  await fetchAs("nobody", `${dir}/open`, await serveFile("x.tar", tarOf([{ path: "d/e", text: "e" }])));
  for (const name of ["open", "d", "d/e", "x.tar", "stderr"]) {
    expect((await lstat(join(sandbox, name))).uid, name).toBe(NOBODY_UID);
  }
  await expect(fetchAs("nobody", `${dir}/secret`)).rejects.toThrow("Permission denied");
});

test.each([
  ["a.tar.bz2", "bzip2"],
  ["a.tar.xz", "xz"],
  ["a.txz", "xz"],
])("the fetcher extracts %s into the sandbox", async (name, compressor) => {
  await fetchAs(null, await serveFile(name, execFileSync(compressor, ["-c"], { input: tarOf(ENTRIES) })));
  expect((await readdir(sandbox)).sort()).toEqual([name, "d", "stderr", "top", "ünï"]);
  expect(await readFile(join(sandbox, "d/run"), "utf8")).toBe("run");
  expect((await lstat(join(sandbox, "d/run"))).mode & 0o7777).toBe(0o755);
  expect(await readlink(join(sandbox, "d/link"))).toBe("../top");
  expect(await readFile(join(sandbox, "d/link"), "utf8")).toBe("top");
});
