// Lints the shell and Perl scripts in src. As root on Debian, it installs ShellCheck if that is missing.
import { spawnSync } from "node:child_process";
import { globSync } from "node:fs";
import { ensurePrograms } from "../test/support/programs.ts";

function check(program: string, args: readonly string[]): void {
  if (spawnSync(program, args, { stdio: "inherit" }).status !== 0) process.exitCode = 1;
}

await ensurePrograms(["perl", "shellcheck"]);
check("shellcheck", ["--shell=sh", ...globSync("src/**/*.sh")]);
for (const file of globSync("src/**/*.pl")) check("perl", ["-Mwarnings=FATAL,all", "-c", file]);
