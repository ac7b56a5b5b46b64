// Finds a plain process's program. The agent itself looks only into the system's directories and the sandbox, which its user
// may not own yet. A process of the task's user searches all others, because a share can deny root access, or hang.
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { COMMAND_LOOKUP_TIMEOUT_MS } from "../../limits.ts";
import { run } from "../../programs/run.ts";
import { type ContainerSpec, RuntimeFailure } from "../../runtime.ts";
import { candidatesOf, DEFAULT_PATH, isExecutable } from "../programs.ts";
import { setprivLine } from "./shim-script.ts";
import type { Identity } from "./tools.ts";

const SEARCH = readFileSync(new URL("./scripts/first-executable.sh", import.meta.url), "utf8");
const SYSTEM_DIRS = DEFAULT_PATH.split(":");

/**
 * Returns the program's path. If the search does not finish, it returns the name, which the task then resolves with execvp(3).
 * Rejects with a RuntimeFailure if there is no such program.
 */
export async function findCommand(spec: ContainerSpec, identity: Identity | undefined): Promise<string> {
  const [name = ""] = spec.argv;
  const path = spec.environment.PATH;
  const program = await search(candidatesOf(name, path, spec.sandbox), spec.sandbox, identity).catch(
    () => name,
  );
  if (program !== undefined) return program;
  const where = name.includes("/") ? "" : ` in PATH (${path ?? "default"})`;
  const userHint = spec.user === undefined ? "" : ` that ${spec.user} may execute`;
  throw new RuntimeFailure("command-not-found", `no program "${name}"${where}${userHint}`);
}

async function search(candidates: readonly string[], sandbox: string, identity: Identity | undefined) {
  const earlier: string[] = [];
  for (const file of candidates) {
    if (!SYSTEM_DIRS.includes(dirname(file)) && !file.startsWith(`${sandbox}/`)) earlier.push(file);
    else if (await isExecutable(file, identity?.account)) return (await searchAs(identity, earlier)) ?? file;
  }
  return await searchAs(identity, earlier);
}

async function searchAs(
  identity: Identity | undefined,
  files: readonly string[],
): Promise<string | undefined> {
  if (files.length === 0) return undefined;
  const asUser = identity === undefined ? [] : setprivLine(identity.setpriv, identity.account);
  const argv = [...asUser, "/bin/sh", "-c", SEARCH, "tepui-lookup", ...files];
  const stdout = await run(argv, { cwd: "/", env: {}, timeoutMs: COMMAND_LOOKUP_TIMEOUT_MS });
  return files.find((file) => file === stdout);
}
