// Runs shell scripts in a VM through QEMU's guest agent.
import { randomInt } from "node:crypto";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const REQUEST_TIMEOUT_MS = 120_000;
const POLL_MS_MAX = 2_000;

export interface ScriptResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface ExecStatus {
  readonly exited: boolean;
  readonly exitcode?: number;
  readonly "out-data"?: string;
  readonly "err-data"?: string;
}

export class Guest {
  readonly #socket: string;

  constructor(socket: string) {
    this.#socket = socket;
  }

  /** Runs a bash script as root. It stops at the first failed command. */
  async shell(script: string, input: Uint8Array = new Uint8Array()): Promise<ScriptResult> {
    const { pid } = await this.#request<{ pid: number }>("guest-exec", {
      path: "/bin/bash",
      arg: ["-ec", script],
      "input-data": Buffer.from(input).toString("base64"),
      "capture-output": true,
    });
    for (let delay = 100; ; delay = Math.min(delay * 1.5, POLL_MS_MAX)) {
      await sleep(delay);
      const status = await this.#request<ExecStatus>("guest-exec-status", { pid });
      if (!status.exited) continue;
      const text = (data = "") => Buffer.from(data, "base64").toString();
      const [stdout, stderr] = [text(status["out-data"]), text(status["err-data"])];
      return { code: status.exitcode ?? -1, stdout, stderr };
    }
  }

  /** @returns its trimmed standard output @throws Error with its output if it fails */
  async run(script: string, input?: Uint8Array): Promise<string> {
    const { code, stdout, stderr } = await this.shell(script, input);
    if (code !== 0) throw new Error(`${script}: exit code ${code}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** The channel has no sessions, so responses to abandoned requests may arrive first. The id tells them apart. */
  async #request<Result>(execute: string, args: object): Promise<Result> {
    const id = randomInt(2 ** 31);
    const socket = connect(this.#socket);
    const lines = createInterface({ input: socket });
    socket.on("error", () => lines.close()).setTimeout(REQUEST_TIMEOUT_MS, () => lines.close());
    socket.write(`${JSON.stringify({ execute, arguments: args, id })}\n`);
    try {
      for await (const line of lines) {
        if (!line.includes(String(id))) continue;
        const response = JSON.parse(line);
        if (response.error !== undefined) throw new Error(`${execute}: ${response.error.desc}`);
        return response.return;
      }
      throw new Error(`${execute}: no response from the guest agent`);
    } finally {
      socket.destroy();
    }
  }
}
