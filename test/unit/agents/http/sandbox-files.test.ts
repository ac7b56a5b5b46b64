// Reading sandbox files over HTTP, and the paths that must not be served.
import { spawn } from "node:child_process";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { sandboxFileSource } from "../../../../src/agents/http/sandbox-files.ts";
import { readSandboxFile } from "../../../../src/frameworks/sdk/index.ts";
import { handleFilesRequest } from "../../../../src/http/files.ts";

const RUN = "/frameworks/f/executors/e/runs/latest";
let dir: string;
let sandbox: string;
let server: Server;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "files-"));
  sandbox = join(dir, "slaves", "agent", RUN);
  await mkdir(sandbox, { recursive: true });
  await writeFile(join(dir, "secret"), "secret");
  server = createServer((request, response) => {
    const path = (request.url ?? "").split("?")[0] ?? "";
    void handleFilesRequest(sandboxFileSource(dir), path, request, response);
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
});

afterEach(async () => {
  server.closeAllConnections();
  await new Promise<void>((resolve) => void server.close(() => resolve()));
  await rm(dir, { recursive: true });
});

function agent(): string {
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function get(path: string, query: Record<string, string>): Promise<{ status: number; body: string }> {
  const response = await fetch(`http://${agent()}${path}?${new URLSearchParams(query)}`);
  return { status: response.status, body: await response.text() };
}

test("reads a file from any offset by its virtual path", async () => {
  await writeFile(join(sandbox, "stdout"), "0123456789");
  const location = { agent: agent(), path: RUN };
  expect((await readSandboxFile(location, "stdout")).toString()).toBe("0123456789");
  expect((await readSandboxFile(location, "stdout", 7)).toString()).toBe("789");
  expect((await readSandboxFile(location, "stdout", 10)).toString()).toBe("");
  await expect(readSandboxFile(location, "stderr")).rejects.toThrow("404");
});

test("reads chunks as JSON by the real path, and returns the size for offset -1", async () => {
  const path = join(sandbox, "stdout");
  await writeFile(path, "0123456789");
  const read = async (query: Record<string, string>) => get("/files/read", { path, ...query });
  expect(JSON.parse((await read({ offset: "2", length: "3" })).body)).toEqual({ data: "234", offset: 2 });
  expect(JSON.parse((await read({ offset: "-1" })).body)).toEqual({ data: "", offset: 10 });
  expect(JSON.parse((await read({ offset: "99", length: "1" })).body)).toEqual({ data: "", offset: 99 });
  for (const query of [{ offset: "x" }, { offset: "-2" }, { offset: "0", length: "-2" }]) {
    expect((await read(query)).status).toBe(400);
  }
});

test("accepts any valid task id in a path, also as a user would type it", async () => {
  const id = 'half-50% %2F?#&+ü "it\'s"';
  const run = `/frameworks/f/executors/${id}/runs/latest`;
  await mkdir(join(dir, "slaves", "agent", run), { recursive: true });
  await writeFile(join(dir, "slaves", "agent", run, "stdout"), "out");
  expect((await readSandboxFile({ agent: agent(), path: run }, "stdout")).toString()).toBe("out");
  expect((await get("/files/download", { path: `${run}/stdout` })).body).toBe("out");
  await mkdir(join(sandbox, "half-50%"));
  await writeFile(join(sandbox, "half-50%", "file"), "typed");
  const typed = await fetch(`http://${agent()}/files/download?path=${RUN}/half-50%/file`);
  expect(await typed.text()).toBe("typed");
});

test("follows symlinks within the sandboxes, but not those that lead outside or to special files", async () => {
  await writeFile(join(sandbox, "file"), "inside");
  await symlink(join(sandbox, "file"), join(sandbox, "in"));
  await symlink(join(dir, "secret"), join(sandbox, "out"));
  await symlink(dir, join(sandbox, "dir"));
  const download = (path: string) => get("/files/download", { path });
  expect(await download(join(sandbox, "in"))).toEqual({ status: 200, body: "inside" });
  expect(await download(sandbox)).toEqual({ status: 400, body: "Cannot download a directory.\n" });
  for (const path of ["out", "dir/secret", "dir", "../../../../../../secret"]) {
    expect((await download(join(sandbox, path))).status, path).toBe(404);
    expect((await download(`${RUN}/${path}`)).status, path).toBe(404);
  }
  expect((await download(join(dir, "secret"))).status).toBe(404);
});

test("serves nothing outside the sandbox while a task swaps a directory for a symlink", async () => {
  await mkdir(join(sandbox, "real"));
  await writeFile(join(sandbox, "real", "secret"), "inside");
  const swapping = spawn(process.execPath, ["-e", SWAP, sandbox, dir], { stdio: "inherit" });
  try {
    const seen = new Set<string>();
    while (!seen.has("inside") || seen.size < 2 || swapping.exitCode === null) {
      const path = join(sandbox, "swapped", "secret");
      const { status, body } = await get("/files/download", { path });
      seen.add(status === 200 ? body : String(status));
    }
    expect([...seen].sort()).toEqual(["404", "inside"]);
  } finally {
    swapping.kill("SIGKILL");
  }
});

/** Swaps continuously for two seconds from a separate process, so that it races with every check. */
const SWAP = `
  const { renameSync } = require("node:fs");
  const { join } = require("node:path");
  const [sandbox, outside] = process.argv.slice(1);
  require("node:fs").symlinkSync(outside, join(sandbox, "link"));
  const end = Date.now() + 2000;
  const swap = (from, to) => renameSync(join(sandbox, from), join(sandbox, to));
  while (Date.now() < end) {
    swap("real", "swapped");
    swap("swapped", "real");
    swap("link", "swapped");
    swap("swapped", "link");
  }
  swap("real", "swapped");
`;
