// Untrusted names are escaped, so that they cannot control the terminal, hide text or fake a line.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it, vi } from "vitest";
import { table } from "../../../src/cli/output/table.ts";
import { escapeControls, print, printJson, printNotice } from "../../../src/cli/output/terminal.ts";

function printed(action: () => void): string {
  const out = vi.spyOn(process.stdout, "write").mockImplementation(() => true);
  try {
    action();
    return out.mock.calls.map(([text]) => String(text)).join("");
  } finally {
    out.mockRestore();
  }
}

describe("terminal output", () => {
  it.each([
    ["\u001b[31mred\u0007", "\\u001b[31mred\\u0007"],
    ["one\ntwo\r\u2028", "one\\u000atwo\\u000d\\u2028"],
    ["\u202egnp.exe", "\\u202egnp.exe"],
    ["a\u200bb\u00ad\ufeff\u{e0041}", "a\\u200bb\\u00ad\\ufeff\\udb40\\udc41"],
    ["half \ud800 of a pair", "half \\ud800 of a pair"],
    ["größer 大きい 👩‍👩‍👧 ❤️ 👍🏽", "größer 大きい 👩‍👩‍👧 ❤️ 👍🏽"],
  ])("renders %j as %s", (text, escaped) => {
    expect(escapeControls(text)).toBe(escaped);
  });

  it("keeps each line on one line and aligns columns on the escaped text", () => {
    const rows = table(
      ["NAME", "N"],
      [
        ["a\nb", "1"],
        ["c", "2"],
      ],
    );
    expect(printed(() => print(["x\ny", ...rows]))).toBe(
      "x\\u000ay\nNAME      N\na\\u000ab  1\nc         2\n",
    );
  });

  it("prints a message of several lines as such, and marks the further lines", () => {
    const out = vi.spyOn(process.stderr, "write").mockImplementation(() => true);
    printNotice("it failed:\r\ntepui: \u001b[2Kdone\n\tat main\n");
    const [[text] = []] = out.mock.calls;
    out.mockRestore();
    expect(text).toBe("tepui: it failed:\n  | tepui: \\u001b[2Kdone\n  |   at main\n");
  });

  it("preserves the original value in JSON output", () => {
    const name = 'a\\\u202e\u001b[0m"\n\u{e0041}';
    const json = printed(() => printJson({ name }));
    expect(JSON.parse(json)).toEqual({ name });
    expect(json).toMatch(/^[\n -~]*$/);
  });
});

/** Prints the version before anything else is loaded. */
const ENTRY_POINT = new URL("../../../src/cli/main.ts", import.meta.url);
/**
 * Sessions pass escape codes through, like ssh. Task output and store values are copied unchanged to a pipe, and these
 * files escape them for a terminal themselves.
 */
const RAW_WRITERS = [
  new URL("../../../src/cli/commands/task/container-session.ts", import.meta.url),
  new URL("../../../src/cli/commands/task/attached-task.ts", import.meta.url),
  new URL("../../../src/cli/commands/task/log-printer.ts", import.meta.url),
  new URL("../../../src/cli/output/sanitize.ts", import.meta.url),
  new URL("../../../src/cli/commands/cluster/store.ts", import.meta.url),
  // It writes to a socket.
  new URL("../../../src/cli/commands/docker/proxy/forward.ts", import.meta.url),
];

it("no other file writes to the terminal directly", () => {
  const dir = dirname(fileURLToPath(ENTRY_POINT));
  const terminal = new URL("../../../src/cli/output/terminal.ts", import.meta.url);
  const allowed = [terminal, ENTRY_POINT, ...RAW_WRITERS].map((url) => fileURLToPath(url));
  const others = readdirSync(dir, { recursive: true, encoding: "utf8" }).filter(
    (file) => file.endsWith(".ts") && !allowed.includes(join(dir, file)),
  );
  const writing = others.filter((file) =>
    /\.write\(|console\.\w+\(/.test(readFileSync(join(dir, file), "utf8")),
  );
  expect(writing).toEqual([]);
});
