// The list of commands, their help and examples, former names, and the generated reference.

import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Command } from "commander";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { cliReference } from "../../../scripts/docs/cli-reference.ts";
import { commandPath, EXAMPLES } from "../../../src/cli/commands/examples.ts";
import { COMMAND_GROUPS, COMMANDS } from "../../../src/cli/commands/registry.ts";
import { createProgram, resolveListAlias } from "../../../src/cli/program.ts";

const BIN = fileURLToPath(new URL("../../../bin/tepui.mjs", import.meta.url));
const program = await createProgram(COMMANDS);
const commands = descendants(program);
const leaves = commands.filter((command) => command.commands.length === 0).map(commandPath);

afterEach(() => void vi.unstubAllEnvs());

function descendants(command: Command): Command[] {
  return command.commands.flatMap((child) => [child, ...descendants(child)]);
}

function helpOf(command: Command): string {
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => void parts.push(text) }).outputHelp();
  return parts.join("");
}

/** Parses a command line like the real CLI, but returns the options instead of running the action. */
async function parse(args: readonly string[]): Promise<Record<string, unknown> | undefined> {
  const fresh = await createProgram(COMMANDS.filter(({ name }) => name === args[0]));
  let options: Record<string, unknown> | undefined;
  for (const command of descendants(fresh))
    if (command.commands.length === 0)
      command.action(() => {
        options = command.opts();
      });
  await fresh.parseAsync(args, { from: "user" });
  return options;
}

/** The arguments of `tepui` in a shell command line, without redirections. */
function argumentsIn(line: string): string[] {
  const tokens = line.slice(line.indexOf("tepui ")).match(/'[^']*'|"[^"]*"|[<>)]|[^\s<>)]+/g) ?? [];
  const end = tokens.findIndex((token) => "<>)".includes(token));
  return tokens.slice(1, end < 0 ? undefined : end).map((token) => token.replace(/^(["'])(.*)\1$/, "$2"));
}

test.each(COMMANDS)("$name is listed under its own name and has a description", async ({ name, load }) => {
  const command = await load();
  expect(command.name()).toBe(name);
  expect(command.description()).not.toBe("");
});

test("the help lists every command in its group, on one line, without loading it", async () => {
  const help = helpOf(await createProgram([])).replace(/ +/g, " ");
  for (const group of COMMAND_GROUPS)
    expect(help).toContain(
      `${group.title}:\n${group.commands.map(({ name, summary }) => ` ${name} ${summary}\n`).join("")}`,
    );
});

describe("examples", () => {
  test("exist for every command, and only for commands", () => {
    expect(Object.keys(EXAMPLES).sort()).toEqual([...leaves].sort());
  });

  test("appear in the help of every command and subcommand", () => {
    for (const command of commands)
      expect(helpOf(command)).toMatch(new RegExp(`\nExamples:\n  # .+\n  .*tepui ${commandPath(command)}`));
  });

  test.each(Object.values(EXAMPLES).flat())("parse: %s", async (_, line) => {
    const dir = await tempDir();
    await writeFile(join(dir, "settings.json"), "{}");
    vi.stubEnv("XDG_CONFIG_HOME", dir);
    const args = argumentsIn(line).map((arg, i, all) =>
      all[i - 1] === "--config" ? join(dir, "settings.json") : arg,
    );
    expect(await parse(args)).toBeDefined();
  });
});

test("every listing subcommand accepts both ls and list", async () => {
  const listings = leaves.filter((path) => / (ls|list)$/.test(path)).map((path) => path.split(" "));
  expect(listings).toContainEqual(["service", "ls"]);
  for (const path of listings)
    for (const name of ["ls", "list"])
      expect(resolveListAlias(program, [...path.with(-1, name), "ls"])).toEqual([...path, "ls"]);
  expect(resolveListAlias(program, ["run", "list"])).toEqual(["run", "list"]);
  const { stdout } = await promisify(execFile)(process.execPath, [BIN, "members", "ls", "--help"]);
  expect(stdout).toContain("Usage: tepui members list [options]");
});

describe("former names", () => {
  test("tepui names runs tepui dns and is not listed", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [BIN, "names", "lookup", "--help"]);
    expect(stdout).toContain("Usage: tepui dns lookup");
    expect(helpOf(program)).not.toMatch(/^ +names\b|\|names\b/m);
  });

  test("--image-folder sets --image-dir as a flag, a variable and a key in a settings file", async () => {
    const imageDir = async (...args: string[]) => (await parse(["agent", ...args]))?.imageDir;
    const file = join(await tempDir(), "agent.json");
    await writeFile(file, '{ "image_folder": "/file" }');
    expect(await imageDir("--config", file)).toBe("/file");
    vi.stubEnv("TEPUI_IMAGE_FOLDER", "/old-variable");
    expect(await imageDir("--config", file)).toBe("/old-variable");
    vi.stubEnv("TEPUI_IMAGE_DIR", "/new-variable");
    expect(await imageDir()).toBe("/new-variable");
    expect(await imageDir("--image-folder", "/flag")).toBe("/flag");
  });
});

test("the reference has every command, and describes shared options once", async () => {
  const reference = await cliReference();
  for (const command of commands) expect(reference).toContain(`# tepui ${commandPath(command)}\n`);
  expect(reference.split("| `--config <file>` |")).toHaveLength(2);
  expect(reference).toMatch(/\| `--dns-ttl <seconds>` \| .+ \| `5` \| `TEPUI_DNS_TTL` \|/);
});

async function tempDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-commands-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  return dir;
}
