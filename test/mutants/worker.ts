// A sandboxed Vitest process that runs trials. It starts on demand, and again after a mutant has crashed or blocked it.
import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { spawnInSandbox } from "./sandbox.ts";
import { type RunTrial, TRIALS_PER_WORKER_MAX } from "./trial.ts";

const VITEST =
  "node node_modules/vitest/vitest.mjs run --configLoader=native -c test/mutants/vitest.config.ts";
const BLOCKED_MS_MAX = 180_000;
const STDERR_CHARACTERS_MAX = 4_000;

export class Worker {
  readonly #sandbox: string;
  #process:
    | { child: ChildProcess; socket: Socket; results: AsyncIterator<string>; trials: number }
    | undefined;

  constructor(sandbox: string) {
    this.#sandbox = sandbox;
    process.prependListener("exit", this.stop);
  }

  readonly run: RunTrial = async (trial) => {
    const running = this.#process ?? (await this.#start());
    this.#process = running;
    running.socket.write(`${JSON.stringify(trial)}\n`);
    const timer = setTimeout(this.stop, BLOCKED_MS_MAX + 2 * trial.timeoutMs);
    const line: string | undefined = (await running.results.next().catch(() => undefined))?.value;
    clearTimeout(timer);
    const failure = { message: "the worker did not respond", isTimeout: true };
    if (line === undefined || ++running.trials === TRIALS_PER_WORKER_MAX) this.stop();
    return line === undefined ? { failure, passed: [], covered: [] } : JSON.parse(line);
  };

  readonly stop = (): void => {
    this.#process?.child.kill("SIGKILL");
    this.#process = undefined;
  };

  async #start() {
    const name = `${randomUUID()}.sock`;
    const server = createServer().listen({ path: join(this.#sandbox, name), writableAll: true });
    const env = { TEPUI_TRIALS_SOCKET: `/tmp/${name}`, NODE_COMPILE_CACHE: "/tmp/compile-cache", CI: "1" };
    const child = spawnInSandbox(this.#sandbox, VITEST.split(" "), env);
    let stderr = "";
    child.stderr?.on("data", (chunk) => {
      stderr = `${stderr}${chunk}`.slice(-STDERR_CHARACTERS_MAX);
    });
    const exit = once(child, "close").then(() =>
      Promise.reject(new Error(`Vitest did not start: ${stderr}`)),
    );
    const [socket]: Socket[] = await Promise.race([once(server, "connection"), exit]).finally(() =>
      server.close(),
    );
    if (socket === undefined) throw new Error("Vitest did not connect");
    socket.on("error", () => child.kill("SIGKILL"));
    return { child, socket, results: createInterface(socket)[Symbol.asyncIterator](), trials: 0 };
  }
}
