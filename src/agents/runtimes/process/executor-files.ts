// The files that the agent provides to custom executors outside their sandboxes: a script that runs the agent's own
// `tepui`, and a private directory for each executor.

import { chmodSync, chownSync, existsSync, mkdirSync } from "node:fs";
import { access, constants } from "node:fs/promises";
import { join } from "node:path";
import {
  AGENT_PATH_VARIABLE,
  COMMAND_VARIABLE,
  PRIVATE_DIR_VARIABLE,
} from "../../../contract/executor-labels.ts";
import { replaceFileSync } from "../../../files/replace.ts";
import { hasCode } from "../../../kernel/errors.ts";
import type { ContainerId } from "../../../kernel/ids.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { removeTree } from "../../sandboxes/untrusted-tree.ts";
import type { Account } from "../accounts.ts";
import { readMountPoints, rejectIfMounted } from "../mount-points.ts";
import { quote } from "./shim-script.ts";

export interface ExecutorFilesOptions {
  /** Absolute path of a directory that every user can reach. */
  readonly directory: string;
  /** The program and the first arguments that run the agent's `tepui`. */
  readonly command: readonly string[];
  /** The agent's PATH. */
  readonly path: string;
}

/** Returns the executor's additional environment variables. */
export function executorVariables(
  { directory, path }: ExecutorFilesOptions,
  id: ContainerId,
): Record<string, string> {
  return {
    [COMMAND_VARIABLE]: join(directory, "tepui"),
    [PRIVATE_DIR_VARIABLE]: join(directory, id),
    [AGENT_PATH_VARIABLE]: path,
  };
}

export function createExecutorFiles(
  options: ExecutorFilesOptions,
  id: ContainerId,
  owner: Account | undefined,
): void {
  const privateDir = join(options.directory, id);
  mkdirSync(privateDir, { recursive: true, mode: 0o700 });
  if (owner !== undefined) chownSync(privateDir, owner.uid, owner.gid);
  chmodSync(options.directory, 0o711);
  writeCommand(options);
}

/** Rejects if the executor's command uses the script and cannot run it. Its shell would only exit with status 126. */
export async function assertCommandRuns(
  { directory }: ExecutorFilesOptions,
  argv: readonly string[],
): Promise<void> {
  if (!argv.some((word) => word.includes(COMMAND_VARIABLE))) return;
  await access(join(directory, "tepui"), constants.X_OK).catch((error: unknown) => {
    if (!hasCode(error, "EACCES")) throw error;
    throw new RuntimeFailure(
      "launch-failed",
      `${directory} is on a file system that is mounted noexec, so Kubernetes and fetched programs cannot run. Mount the agent's work directory with the option exec, or change its work-dir`,
    );
  });
}

/** An upgrade may have moved the agent's `tepui` since the running executors were launched. */
export function updateCommand(options: ExecutorFilesOptions): void {
  if (existsSync(options.directory)) writeCommand(options);
}

export async function removePrivateDir({ directory }: ExecutorFilesOptions, id: ContainerId): Promise<void> {
  const dir = join(directory, id);
  if (!existsSync(dir)) return;
  await rejectIfMounted(dir, await readMountPoints(), dir);
  await removeTree(dir);
}

function writeCommand({ directory, command }: ExecutorFilesOptions): void {
  const path = join(directory, "tepui");
  const script = `#!/bin/sh\nexec ${command.map(quote).join(" ")} "$@"\n`;
  replaceFileSync(path, script, { mode: 0o755, isDurable: false });
  // Executors of all users run it, whatever the agent's umask is.
  chmodSync(path, 0o755);
}
