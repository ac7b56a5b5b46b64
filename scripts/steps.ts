// Runs development tools in sequence, and prints each step's name and duration.
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";

const root = join(import.meta.dirname, "..");

export interface Step {
  readonly name: string;
  /** A tool in node_modules/.bin, a package's file (`name/bin/tool`) or a project script, followed by its arguments. */
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Exits at the first failure. */
export function runSteps(steps: readonly Step[]): void {
  for (const step of steps) if (runStep(step) !== "passed") process.exit(1);
}

/** Runs the tool with the current Node binary, because the `node` on the PATH may be too old. */
export function runStep(step: Step, timeoutMs?: number): "passed" | "failed" | "timed out" {
  const started = performance.now();
  process.stdout.write(`── ${step.name}\n`);
  const [tool = "", ...args] = step.command;
  const path = tool.endsWith(".ts")
    ? join(root, tool)
    : join(root, "node_modules", tool.includes("/") ? "" : ".bin", tool);
  const { status, error } = spawnSync(
    process.execPath,
    ["--disable-warning=ExperimentalWarning", path, ...args],
    {
      cwd: root,
      stdio: "inherit",
      env: { ...process.env, ...step.env, PATH: `${dirname(process.execPath)}:${process.env.PATH ?? ""}` },
      timeout: timeoutMs,
    },
  );
  const hasTimedOut = error !== undefined && "code" in error && error.code === "ETIMEDOUT";
  const outcome = hasTimedOut ? "timed out" : status === 0 ? "passed" : "failed";
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  process.stdout.write(`── ${step.name}${outcome === "passed" ? ":" : ` ${outcome} after`} ${seconds} s\n`);
  return outcome;
}
