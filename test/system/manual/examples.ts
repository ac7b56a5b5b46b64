// The shell examples of the README and the task pages, split into commands.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { assertDefined } from "../../../src/kernel/assert.ts";

export const ROOT = join(import.meta.dirname, "../../..");

const TASK_PAGES = [
  ...[
    "services",
    "rolling-updates",
    "secrets",
    "jobs",
    "dns",
    "key-value-store",
    "containers",
    "fair-sharing",
    "gpus",
  ],
  ...["cluster-history", "monitoring", "using-the-cli", "troubleshooting", "authentication"],
  ...["../reference/credentials", "../reference/acls", "audit-log", "operations"],
  ...["../reference/maintenance", "upgrading", "backup-and-recovery"],
];
const FENCED = /^( *)```(\w*)\n(.*?)^\1```$/gms;

export interface Example {
  readonly page: string;
  readonly line: number;
  readonly commands: readonly string[];
}

export function manualExamples(): readonly Example[] {
  return ["README.md", ...TASK_PAGES.map((name) => `docs/guides/${name}.md`)]
    .filter((page) => existsSync(join(ROOT, page)))
    .flatMap((page) => examplesIn(page, readFileSync(join(ROOT, page), "utf8")));
}

/** A block is an example if it is marked as shell, or has lines that start with a prompt. */
export function examplesIn(page: string, markdown: string): readonly Example[] {
  return [...markdown.matchAll(FENCED)].flatMap(
    ({ 1: indent = "", 2: language = "", 3: body = "", index }) => {
      const lines = body.split("\n").map((line) => line.slice(indent.length));
      const hasPrompts = lines.some((line) => line.startsWith("$ "));
      if (!hasPrompts && !["sh", "bash", "shell"].includes(language)) return [];
      return {
        page,
        line: markdown.slice(0, index).split("\n").length,
        commands: commandsIn(lines, hasPrompts),
      };
    },
  );
}

function commandsIn(lines: readonly string[], hasPrompts: boolean): readonly string[] {
  const commands: string[] = [];
  let pending: string | null = null;
  for (const line of lines) {
    if (pending !== null) pending = `${pending}\n${line}`;
    else if (hasPrompts ? line.startsWith("$ ") : /^\s*[^\s#]/.test(line)) pending = line.replace(/^\$ /, "");
    if (pending === null || !isComplete(pending)) continue;
    commands.push(pending);
    pending = null;
  }
  // An unfinished command is run too, and fails.
  return pending === null ? commands : [...commands, pending];
}

function isComplete(command: string): boolean {
  // Most commands have no quotes or operators, and starting bash for each would take seconds.
  if (/^tepui [\w ./:=@,*+-]*(?: #[^\n]*)?(?<!\\)$/.test(command)) return true;
  return !command.endsWith("\\") && spawnSync("bash", ["-n", "-c", command]).stderr.length === 0;
}

/** Stands in for `npm run build`: makes `tepui/sdk` and `tepui/simulation` resolve to the tests' bundle. */
export async function linkBuiltPackage(dir: string): Promise<void> {
  const launcher = assertDefined(process.env.TEPUI_TEST_LAUNCHER, "the bundle's launcher");
  await mkdir(join(dir, "node_modules"));
  await symlink(dirname(dirname(launcher)), join(dir, "node_modules/tepui"));
  await writeFile(join(dir, "package.json"), JSON.stringify({ type: "module" }));
}
