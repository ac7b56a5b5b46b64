// Runs development tools in sequence, prints each step's name and duration, and stops at the first failure.
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";

const root = join(import.meta.dirname, "..");

export interface Step {
  readonly name: string;
  /** A tool in node_modules/.bin, a package's file (`name/bin/tool`) or a project script, followed by its arguments. */
  readonly command: readonly string[];
}

/** Runs each tool with the current Node binary, because the `node` on the PATH may be too old. */
export function runSteps(steps: readonly Step[]): void {
  for (const step of steps) {
    const started = performance.now();
    process.stdout.write(`── ${step.name}\n`);
    const [tool = "", ...args] = step.command;
    const path = tool.endsWith(".ts")
      ? join(root, tool)
      : join(root, "node_modules", tool.includes("/") ? "" : ".bin", tool);
    const result = spawnSync(process.execPath, ["--disable-warning=ExperimentalWarning", path, ...args], {
      cwd: root,
      stdio: "inherit",
      env: { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH ?? ""}` },
    });
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    if (result.status !== 0) {
      process.stdout.write(`── ${step.name} failed after ${seconds} s\n`);
      process.exit(1);
    }
    process.stdout.write(`── ${step.name}: ${seconds} s\n`);
  }
}
