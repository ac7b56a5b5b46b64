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
import { createProgram, loadProgram } from "../../../src/cli/program.ts";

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

/** What a command line prints before commander would exit. */
async function printedBy(line: string): Promise<string> {
  const { program: fresh, resolved } = await loadProgram(line.split(" ").filter(Boolean));
  const parts: string[] = [];
  const write = (text: string) => void parts.push(text);
  fresh.configureOutput({ writeOut: write, writeErr: write });
  await fresh.parseAsync(resolved, { from: "user" }).catch(() => undefined);
  return parts.join("").replace(/ +/g, " ");
}

test.each(["", "--help", "-h", "help"])("tepui %s lists a developer's dozen commands", async (line) => {
  const help = await printedBy(line);
  const listed = [...help.matchAll(/^ ([a-z][\w-]*) /gm)].map(([, name]) => name);
  expect(listed.join(" ")).toBe("up login apply app service job run secret ps logs exec why");
  expect(help).toContain('"tepui help --all"');
});

test("a typo gets a suggestion among all commands", async () => {
  expect(await printedBy("mantenance")).toContain("Did you mean maintenance?");
});

test.each(["help --all", "--help --all"])("tepui %s lists every command in its group", async (line) => {
  const help = await printedBy(line);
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
    const args = argumentsIn(line.replace("$EMAIL", "ops@example.com")).map((arg, i, all) =>
      all[i - 1] === "--config" ? join(dir, "settings.json") : arg,
    );
    expect(await parse(args)).toBeDefined();
  });
});

/** The command whose action a command line would run. Reads no settings and contacts no cluster. */
async function selected(line: string): Promise<string | undefined> {
  const { program: fresh, resolved } = await loadProgram(line.split(" "));
  let path: string | undefined;
  for (const command of descendants(fresh))
    command.configureOutput({
      writeOut: () => {
        path = commandPath(command);
      },
    });
  await fresh.parseAsync([...resolved, "--help"], { from: "user" }).catch(() => undefined);
  return path;
}

describe("synonyms", () => {
  const LIST = ["ls", "list"];
  const SHOW = ["show", "inspect", "describe", "get", "info", "status"];
  const REMOVE = ["rm", "remove", "delete"];
  const WITHOUT_PLURAL = ["docker", "kubernetes", "dns", "log", "upgrade", "rotate", "spark", "maintenance"];
  const namesOf = (command: Command) => [command.name(), ...command.aliases()];
  const groups = commands.filter((command) => command.commands.length > 0);

  test.each(leaves.filter((path) => path.includes(" ")))(
    "%s, in the singular and plural and by each synonym",
    async (path) => {
      const words = path.split(" ");
      const [group = "", verb = ""] = [words[0], words.at(-1)];
      const other = group.endsWith("s") ? group.slice(0, -1) : `${group}s`;
      for (const noun of WITHOUT_PLURAL.includes(group) ? [group] : [group, other])
        for (const synonym of [LIST, SHOW, REMOVE].find((each) => each.includes(verb)) ?? [verb])
          expect(await selected(words.with(0, noun).with(-1, synonym).join(" "))).toBe(path);
    },
  );

  test("no name has two meanings, and every group that lists objects can show one", () => {
    for (const group of [program, ...groups]) {
      const names = group.commands.flatMap(namesOf);
      expect(names).toEqual([...new Set(names)]);
      if (names.includes("ls")) expect(names, group.name()).toContain("show");
    }
  });

  test("only a command that is called rm, remove or delete has these names, and it needs a target", () => {
    for (const command of commands.filter((each) => namesOf(each).some((name) => REMOVE.includes(name)))) {
      expect(namesOf(command).sort()).toEqual(REMOVE.toSorted());
      expect(command.registeredArguments[0]?.required).toBe(true);
    }
  });

  test.each([
    ["agent rm a1", "tepui agents drain or tepui agents mark-gone"],
    ["framework delete f", "tepui frameworks teardown"],
    ["tokens remove t", "tepui tokens revoke"],
  ])("%s only names the command", async (line, hint) => {
    await expect(selected(line)).rejects.toThrow(hint);
  });

  test.each([
    ["services", "services"],
    ["services --config ls", "services"],
    ["agent", "agent"],
    ["agent --hostname ls", "agent"],
    ["master --data-dir rm", "master"],
    ["master ls", "members list"],
    ["logs ls", "logs"],
    ["run list", "run"],
    ["job cancel", "job stop"],
    ["volume del", "volume"],
  ])("%s is %s", async (line, path) => {
    expect(await selected(line)).toBe(path);
  });

  test("only the command that is meant is loaded, and its arguments are unchanged", async () => {
    const { program: fresh, resolved } = await loadProgram(["services", "rm", "jobs"]);
    expect(fresh.commands.filter((each) => each.description() !== "").map(commandPath)).toEqual(["service"]);
    expect(resolved).toEqual(["service", "rm", "jobs"]);
    expect((await loadProgram(["role", "ls", "--json"])).resolved).toEqual(["roles", "--json"]);
    expect((await loadProgram(["ps", "ls"])).resolved).toEqual(["ps", "ls"]);
  });

  test("the help has the command's own name", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [BIN, "members", "ls", "--help"]);
    expect(stdout).toContain("Usage: tepui members list [options]");
  });
});

test("a settings file may have the keys of earlier releases", async () => {
  const file = join(await tempDir(), "agent.json");
  await writeFile(file, '{ "image_folder": "/file", "waiting-drains": true }');
  const flags = await parse(["agent", "--config", file]);
  expect(flags?.imageDir).toBe("/file");
  expect(flags).not.toHaveProperty("waitingDrains");
});

test("the reference has every command, and describes shared options once", async () => {
  const reference = Object.values(await cliReference()).join("");
  for (const command of commands) expect(reference).toContain(`# tepui ${commandPath(command)}\n`);
  for (const text of ["JSON settings file", "Words of the GPUs' model"])
    expect(reference.split(`>\`: ${text}`), text).toHaveLength(2);
  expect(reference).toMatch(/^As for \[`tepui run`\]\(\S+#tepui-run\): `--/m);
  expect(reference).toMatch(/^- `--dns-ttl <seconds>`: .+ Default: `5`\.$/m);
  expect(reference).toMatch(/^- `--masters <n>`: .+ Variable: `TEPUI_MASTER_COUNT`\.$/m);
});

async function tempDir(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-commands-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  return dir;
}
