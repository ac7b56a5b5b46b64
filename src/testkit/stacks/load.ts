// Loads a Compose file with Docker's own loader: runs `docker stack deploy` against a recorder on a private socket.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasCode } from "../../kernel/errors.ts";
import { type BindSource, lookUpSources } from "./bind-mounts.ts";
import type { ComposeFile } from "./compose-file.ts";
import { STACK_LOAD_MS_MAX } from "./limits.ts";
import { Recorder, type StackRequests } from "./recorder.ts";

export interface Stack extends StackRequests {
  readonly name: string;
  readonly sources: readonly BindSource[];
  readonly warnings: readonly string[];
}

/** Shared by the runs of one test. */
export type StackCache = Map<string, Stack>;

/** The variables that configure the CLI itself. A file may use others, such as DOCKER_REGISTRY. */
const CLI_VARIABLE =
  /^DOCKER_(HOST|CONTEXT|CONFIG|TLS|TLS_VERIFY|CERT_PATH|API_VERSION|CUSTOM_HEADERS|AUTH_CONFIG|(CLI|CONTENT_TRUST|STACK_ORCHESTRATOR)(_.*)?)$/;

export class StackLoader {
  readonly #cache: StackCache;
  #loads = 0;

  constructor(cache: StackCache = new Map()) {
    this.#cache = cache;
  }

  /** @throws Error if the docker CLI is missing, or refuses the file */
  async load(file: ComposeFile): Promise<Stack> {
    const env = Object.entries(process.env)
      .filter(([name]) => !CLI_VARIABLE.test(name))
      .sort();
    // Between two loads, a test may change a file to which the Compose file refers.
    const key = JSON.stringify([this.#loads++, file, env]);
    const stack = this.#cache.get(key) ?? (await record(file, Object.fromEntries(env)));
    this.#cache.set(key, stack);
    return stack;
  }
}

async function record(file: ComposeFile, env: NodeJS.ProcessEnv): Promise<Stack> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-stack-"));
  const socket = join(directory, "api");
  const recorder = new Recorder();
  const server = createServer((request, response) => void recorder.serve(request, response));
  try {
    await once(server.listen(socket), "listening");
    // The empty configuration has no contexts and no credentials.
    const printed = await runDocker(["--config", directory, "--host", `unix://${socket}`], file, env);
    const { requests } = recorder;
    if (requests.services.length === 0) throw new Error(`${file.place} has no services`);
    const sources = lookUpSources(requests.services, file.directory);
    return { ...requests, name: file.stack, sources, warnings: [...file.warnings, ...printed.toSorted()] };
  } finally {
    server.close().closeAllConnections();
    await rm(directory, { recursive: true, force: true });
  }
}

/** @returns the CLI's warnings */
function runDocker(
  flags: readonly string[],
  { place, directory, stack, text }: ComposeFile,
  env: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const args = [...flags, "stack", "deploy", "--resolve-image=never", "--compose-file=-", stack];
  return new Promise((resolve, reject) => {
    const child = execFile(
      "docker",
      args,
      { cwd: directory, env, timeout: STACK_LOAD_MS_MAX },
      (error, _, stderr) => {
        const lines = messagesIn(stderr);
        if (error === null) return resolve(lines);
        const cause = hasCode(error, "ENOENT")
          ? 'a Compose file needs the docker CLI, but "docker" is not on the PATH. Install only the CLI; no daemon is needed'
          : `docker stack deploy ${error.killed ? "timed out" : `failed: ${lines.join("\n") || error.code}`}`;
        reject(new Error(`${place}: ${cause}`));
      },
    );
    child.stdin?.on("error", () => undefined).end(text);
  });
}

/** Omits headings, and the hint about --detach, which only some versions of the docker CLI print. */
function messagesIn(stderr: string): readonly string[] {
  return stderr
    .split("\n")
    .map((line) => line.replace(/^time="[^"]*" /, "").trim())
    .filter((line) => line !== "" && line !== "Ignoring deprecated options:" && !line.includes("--detach"));
}
