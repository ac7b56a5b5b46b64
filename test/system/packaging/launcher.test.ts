// The steps that precede the CLI: `npm start`'s platform check, and the shell part of bin/tepui.mjs.
// Guards: nothing.

import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const dir = mkdtempSync(join(tmpdir(), "tepui-launcher-"));

afterAll(() => rmSync(dir, { recursive: true, force: true }));

test.each([
  ["darwin", "Linux VM"],
  ["win32", "WSL2"],
])("on %s, npm start says what it needs and does not run the launcher", (platform, advice) => {
  const project = join(dir, platform);
  for (const name of ["package.json", "scripts/require-linux.mjs"])
    cpSync(join(ROOT, name), join(project, name));
  // npm itself must still see Linux.
  const preload = `if (process.argv[1].endsWith("require-linux.mjs")) Object.defineProperty(process, "platform", { value: "${platform}" });`;
  writeFileSync(join(project, "platform.cjs"), preload);
  const env = { ...process.env, NODE_OPTIONS: `--require ${project}/platform.cjs` };
  const { status, stdout, stderr } = spawnSync("npm", ["start"], { cwd: project, env, encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(advice) });
  expect(stdout).not.toContain("tepui.mjs");
});

test("npm's wrapper for Windows needs /bin/sh, so the manual refers to WSL2", async () => {
  const npm = spawnSync("sh", ["-c", "command -v npm"], { encoding: "utf8" }).stdout.trim();
  await createRequire(realpathSync(npm))("cmd-shim")(join(ROOT, "bin/tepui.mjs"), join(dir, "tepui"));
  expect(readFileSync(join(dir, "tepui.cmd"), "utf8")).toContain("_prog=/bin/sh");
  expect(readFileSync(join(ROOT, "docs/guides/installation.md"), "utf8")).toMatch(/^\| Windows .*WSL2/m);
});

/** Runs the launcher with a Node that reports this version, and otherwise prints NODE_EXTRA_CA_CERTS. */
function launch(version: string, command: string) {
  const launcher = join(dir, "installed/bin/tepui.mjs");
  cpSync(join(ROOT, "bin/tepui.mjs"), launcher);
  const node = join(dir, "node");
  const script = `#!/bin/sh\n[ "$1" = --version ] && echo ${version} || echo "$NODE_EXTRA_CA_CERTS"\n`;
  writeFileSync(node, script, { mode: 0o755 });
  const env = { PATH: process.env.PATH, TEPUI_NODE: node, NODE_EXTRA_CA_CERTS: "/corporate.pem" };
  return spawnSync(launcher, [command], { env, encoding: "utf8" });
}

test.each(["master", "login"])("tepui %s keeps NODE_EXTRA_CA_CERTS", (command) => {
  expect(launch("v26.0.0", command).stdout).toBe("/corporate.pem\n");
});

test("an older Node is refused with the remedy", () => {
  expect(launch("v24.21.0", "agent")).toMatchObject({
    status: 1,
    stdout: "",
    stderr: expect.stringMatching(/needs Node 26 or newer, but .* is v24\.21\.0\. Upgrade Node/),
  });
});
