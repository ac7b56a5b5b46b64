// Starts and stops the transient systemd scope that delegates a cgroup subtree to an agent.
import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { run } from "../../programs/run.ts";
import { SYSTEMD_TIMEOUT_MS } from "../limits.ts";
import type { CgroupLocation } from "./placement.ts";

type Scope = Extract<CgroupLocation, { readonly kind: "scope" }>;

/**
 * systemd removes a scope without processes, so this loop stays in it. The loop ends when the agent's state directory
 * is deleted. The shell reads it from stdin, because some versions of systemd-run expand variables in arguments.
 */
const PLACEHOLDER = 'while [ -d "$STATE_DIR" ]; do sleep 60; done </dev/null >/dev/null 2>&1 &\n';

const PROPERTIES = [
  "Delegate=yes",
  // Each task has its own process limit.
  "TasksMax=infinity",
  // At shutdown, tasks must not be terminated while the agent still runs and would report them as failed.
  "DefaultDependencies=no",
];

/** Does nothing if the scope exists. Rejects with systemd's message. */
export async function startScope({ base, manager }: Scope, stateDir: string): Promise<void> {
  if (existsSync(base)) return;
  const argv = [
    ...["systemd-run", `--${manager}`, "--scope", "--quiet", "--collect", "--no-ask-password"],
    `--unit=${basename(base)}`,
    `--slice=${basename(dirname(base))}`,
    "--description=Tepui tasks",
    ...PROPERTIES.map((property) => `--property=${property}`),
    ...["/bin/sh", "-s"],
  ];
  // A new session protects the placeholder from the signals of the agent's terminal.
  await askSystemd("setsid", ["--wait", ...argv], { STATE_DIR: stateDir }, PLACEHOLDER);
  if (!existsSync(base)) throw new Error(`systemd did not create the cgroup ${base}`);
}

/** Kills all processes in the scope. */
export async function stopScope({ base, manager }: Scope): Promise<void> {
  await askSystemd("systemctl", [`--${manager}`, "--no-ask-password", "stop", basename(base)], {}, "");
}

async function askSystemd(
  program: string,
  args: readonly string[],
  variables: NodeJS.ProcessEnv,
  input: string,
) {
  const { PATH, XDG_RUNTIME_DIR = `/run/user/${process.getuid?.()}` } = process.env;
  const env = { PATH, XDG_RUNTIME_DIR, ...variables };
  await run([program, ...args], { cwd: "/", env, input, timeoutMs: SYSTEMD_TIMEOUT_MS });
}
