// `--watch` and color detection.

import { spawn } from "node:child_process";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { supportsColor } from "../../../src/cli/output/colors.ts";
import { captureOutput, print, renderScreen } from "../../../src/cli/output/terminal.ts";

test("uses color on terminals unless the environment overrides it", () => {
  const terminal = { isTTY: true };
  expect(supportsColor(terminal, { TERM: "xterm" })).toBe(true);
  expect(supportsColor({}, { TERM: "xterm" })).toBe(false);
  expect(supportsColor(terminal, { TERM: "dumb" })).toBe(false);
  expect(supportsColor(terminal, { NO_COLOR: "1" })).toBe(false);
  expect(supportsColor(terminal, { NO_COLOR: "" })).toBe(true);
  expect(supportsColor({}, { FORCE_COLOR: "1", NO_COLOR: "1" })).toBe(true);
  expect(supportsColor(terminal, { FORCE_COLOR: "0" })).toBe(false);
});

test("captures only the output of the given action", async () => {
  const other = captureOutput(async () => {
    await Promise.resolve();
    print("other");
  });
  expect(await captureOutput(async () => print(["a\u001b[2J", "b"]))).toBe("a\\u001b[2J\nb\n");
  expect(await other).toBe("other\n");
});

test("redraws over the previous output, limited to the terminal's size", () => {
  expect(renderScreen("a\nb\n", 10, 80)).toBe("\u001b[Ha\u001b[K\nb\u001b[K\n\u001b[J");
  expect(renderScreen("a\nb\nc\nd\n", 4, 80)).toContain("a\u001b[K\nb\u001b[K\n… and 2 more lines");
  expect(renderScreen("a\nb\n", 0, 0)).toBe("\u001b[Ha\u001b[K\nb\u001b[K\n\u001b[J");
  expect(renderScreen(`${"x".repeat(25)}\nb\nc\n`, 4, 10)).toContain("… and");
});

test("prints a watched list to a pipe again only when it changes", async () => {
  let polls = 0;
  const master = createServer(({ url }, response) => {
    const isStatus = url === "/tepui/v1/status";
    // Every second poll returns the same result as the previous one.
    const weight = isStatus ? 0 : Math.floor(polls++ / 2);
    const role = { name: "web", weight, frameworks: [], allocated: {}, offered: {}, reserved: {} };
    const roles = [{ ...role, quota: { guarantee: {}, limit: {} } }];
    response.end(JSON.stringify(isStatus ? { ready: true, leader: null, members: [] } : { roles }));
  });
  await new Promise<void>((resolve) => void master.listen(0, "127.0.0.1", resolve));
  const address = `127.0.0.1:${(master.address() as AddressInfo).port}`;
  const command = fileURLToPath(new URL("../../../bin/tepui.mjs", import.meta.url));
  const watching = spawn(command, ["roles", "--watch", "--master", address], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let output = "";
  for await (const part of watching.stdout) {
    output += String(part);
    if (output.includes("web   1 ")) break;
  }
  watching.kill();
  master.close();
  expect(output).toBe(
    "ROLE  WEIGHT  FRAMEWORKS\nweb   0       0\nROLE  WEIGHT  FRAMEWORKS\nweb   1       0\n",
  );
});
