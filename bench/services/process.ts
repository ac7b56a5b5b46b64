// Runs one services process.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { benchCommand } from "../pipeline/cluster.ts";
import { until } from "./workload.ts";

export interface ServicesOptions {
  readonly masters: readonly string[];
  readonly port: number;
  /** Directory to which a CPU profile is written on exit. */
  readonly profiles: string | undefined;
}

export class ServicesProcess {
  readonly api: string;
  readonly #child: ChildProcess;

  constructor({ masters, port, profiles }: ServicesOptions) {
    this.api = `http://127.0.0.1:${port}`;
    const flags = profiles === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${profiles}`];
    const [program = "", ...launcherArgs] = benchCommand(flags);
    const args = ["services", "--master", masters.join(","), "--port", String(port), "--log-level", "warn"];
    this.#child = spawn(program, [...launcherArgs, ...args], { stdio: ["ignore", "ignore", "inherit"] });
  }

  pid(): number | undefined {
    return this.#child.pid;
  }

  async call(method: string, path: string, body?: unknown): Promise<string> {
    const response = await fetch(`${this.api}${path}`, {
      method,
      headers: { "Content-Type": "application/json" },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text.slice(0, 1_000)}`);
    return text;
  }

  /** Waits until the process responds, directly or by proxying to the active one. */
  async ready(): Promise<void> {
    await until("the services process to respond", () => {
      if (this.#child.exitCode !== null) throw new Error("the services process exited");
      return this.call("GET", "/v2/info").then(Boolean, () => false);
    });
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "exit");
    this.#child.kill(signal);
    await ended;
  }
}
