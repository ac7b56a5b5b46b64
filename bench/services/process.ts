// Runs one services process and measures its resource usage.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { launcherCommand } from "../../src/host/launcher.ts";
import { cpuMicros, megabytesOf } from "../pipeline/cluster.ts";

const POLL_MS = 10;

export interface ServicesOptions {
  readonly masters: readonly string[];
  readonly port: number;
  /** Directory to which a CPU profile is written on exit. */
  readonly profiles?: string;
}

export class ServicesProcess {
  readonly api: string;
  readonly #child: ChildProcess;

  constructor({ masters, port, profiles }: ServicesOptions) {
    this.api = `http://127.0.0.1:${port}`;
    const flags = profiles === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${profiles}`];
    const [program = "", ...launcherArgs] = launcherCommand(flags);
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
    for (;;) {
      const response = await fetch(`${this.api}/v2/info`).catch(() => undefined);
      await response?.arrayBuffer();
      if (response?.ok === true) return;
      await sleep(POLL_MS);
    }
  }

  /** Returns the total CPU time and the resident memory. */
  async usage(): Promise<{ readonly cpuMs: number; readonly memoryMb: number }> {
    const [micros, memoryMb] = await Promise.all([cpuMicros(this), megabytesOf(this)]);
    return { cpuMs: micros / 1_000, memoryMb };
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "exit");
    this.#child.kill(signal);
    await ended;
  }
}
