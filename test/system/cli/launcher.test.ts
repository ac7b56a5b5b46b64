// Tests the launcher: `tepui` runs as a single process, with the right Node flags, and receives signals directly.
// Guards: access.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import { startTepui, tepui } from "../../support/tepui.ts";

const root = join(import.meta.dirname, "../../..");
const launcher = join(root, "bin/tepui.mjs");
const MASTERS_FLAGS = [
  "--expose-gc",
  "--no-memory-reducer",
  "--no-allocation-site-pretenuring",
  "--heap-growing-percent=50",
  "--external-memory-accounted-in-global-limit",
];

/** Returns an ephemeral port that is currently free. */
async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}

/** Starts a master, reads its command line from /proc, then sends it SIGUSR1 and SIGTERM. */
async function master(program: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-launch-"));
  const member = `m1=127.0.0.1:${await freePort()},127.0.0.1:${await freePort()}`;
  const args = ["master", "--member", member, "--data-dir", dir, "--log-format", "json"];
  const [first = "", ...rest] = program;
  const child = spawn(first, [...rest, ...args], {
    stdio: ["ignore", "inherit", "pipe"],
    env: { ...process.env, TEPUI_NODE: process.execPath, ...env },
  });
  const ended = once(child, "exit");
  let cmdline = "";
  const other: string[] = [];
  for await (const line of createInterface(child.stderr)) {
    if (!line.startsWith("{")) other.push(line);
    if (!line.includes('"master started"')) continue;
    cmdline = await readFile(`/proc/${child.pid}/cmdline`, "utf8");
    child.kill("SIGUSR1");
    child.kill("SIGTERM");
  }
  const [code] = await ended;
  await rm(dir, { recursive: true });
  return { words: cmdline.split("\0"), code, other };
}

test("a master runs in the launched process with its Node flags, and SIGUSR1 does not start the debugger", async () => {
  for (const program of [[launcher], [process.execPath, join(root, "src/cli/main.ts")]]) {
    const { words, code, other } = await master(program);
    expect(words).toEqual(expect.arrayContaining([...MASTERS_FLAGS, "--max-semi-space-size=16"]));
    expect(other).toEqual([]);
    expect(code).toBe(0);
  }
}, 60_000);

test("the user's Node flags take precedence", async () => {
  const { words } = await master([launcher], {
    TEPUI_NODE_FLAGS: "--memory-reducer --max-old-space-size=3000",
    NODE_OPTIONS: "--max-semi-space-size=4",
  });
  expect(words.indexOf("--memory-reducer")).toBeGreaterThan(words.indexOf("--no-memory-reducer"));
  expect(words).toContain("--max-old-space-size=3000");
  expect(words).not.toContain("--max-semi-space-size=16");
}, 60_000);

test("SIGUSR1 during agent startup never starts the debugger", async () => {
  for (const waitMs of [0, 30, 60, 90, 120, 200]) {
    const agent = startTepui(["agent", "--master", "127.0.0.1:9", "--work-dir", "/dev/null/none"]);
    setTimeout(() => agent.child.kill("SIGUSR1"), waitMs);
    const { stderr } = await agent.ended;
    expect(stderr).not.toContain("Debugger");
  }
}, 60_000);

test("preserves exit codes and arguments that contain spaces", async () => {
  expect(await tepui(["state", "--master", "127.0.0.1:9"])).toMatchObject({ code: 1 });
  const { code, stderr } = await tepui(["no such *"]);
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining("'no such *'") });
});
