// A user's shell with Docker's clients, pointed at one engine.
import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { Environment, Machine } from "../machines/machine.ts";
import type { Site } from "../machines/site.ts";
import type { CommandResult } from "../support/tepui.ts";
import { ensureDocker } from "./programs.ts";

export interface DockerClient {
  readonly machine: Machine;
  readonly env: Environment;
  /** Runs a bash script in a new empty directory. */
  shell(script: string): Promise<CommandResult>;
  /** Like `shell` with `set -e`. @returns its standard output @throws Error with its output if it fails */
  run(script: string): Promise<string>;
}

/** Puts `docker` on the PATH of every machine. */
export async function installDockerCli({ directory }: Site): Promise<void> {
  await symlink((await ensureDocker()).docker, join(directory, "bin/docker"));
}

/**
 * Scripts find the engine's host in `$API_HOST`, and the SDKs with `$PYTHON` and `$NODE`.
 * @param user names the home directory
 */
export async function createClient(
  machine: Machine,
  user: string,
  apiHost: string,
  variables: Environment = {},
): Promise<DockerClient> {
  const { compose, python, nodeModules } = await ensureDocker();
  const home = join(machine.home, user);
  await mkdir(join(home, ".docker/cli-plugins"), { recursive: true });
  await symlink(compose, join(home, ".docker/cli-plugins/docker-compose"));
  const env = {
    HOME: home,
    API_HOST: apiHost,
    PYTHON: python,
    NODE: process.execPath,
    NODE_PATH: nodeModules,
    DOCKER_BUILDKIT: "0",
    DOCKER_CLI_HINTS: "false",
    TESTCONTAINERS_RYUK_DISABLED: "true",
    ...variables,
  };
  const inNewDirectory = (script: string) => `cd "$(mktemp -d -p "$HOME")"\n${script}`;
  return {
    machine,
    env,
    shell: (script) => machine.shell(inNewDirectory(script), { env }),
    run: (script) => machine.run(`set -e\n${inNewDirectory(script)}`, { env }),
  };
}
