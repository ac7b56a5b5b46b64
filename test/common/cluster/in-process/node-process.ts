// A simulated process for production code that uses Node directly: the CLI, the services and the masters' HTTP servers. In
// addition to the simulator's clock, it has its own sockets and its own `process`.
import { EventEmitter } from "node:events";
import { Readable, Writable } from "node:stream";
import { openTransport } from "../../../../src/frameworks/sdk/transport/http.ts";
import type { Network } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { UserProcess } from "../../../../src/testkit/process/user-process.ts";
import type { ClusterWorld } from "../../../../src/testkit/world.ts";
import type { Invocation } from "../backend.ts";

export class NodeProcess extends UserProcess {
  readonly network: Network;
  readonly signals = new EventEmitter();
  /** These properties replace those of Node's `process`. */
  readonly globals: Record<string | symbol, unknown>;
  readonly exited = new Promise<number | null>((resolve) => this.signals.once("exit", resolve));

  /** @param name also the name of its host */
  constructor(
    { loop, network, realIo, trace }: ClusterWorld,
    name: string,
    { args = [], env, input = "", onOutput }: Partial<Invocation> = {},
  ) {
    trace.line(name, "process started");
    super({ name, loop, network, realIo, random: seededRandom(trace.hash()), files: new Map() });
    // The simulator's own transport bypasses HTTP, and with it authentication.
    Object.assign(this.platform, { connect: openTransport });
    this.network = network.port(name, this.life);
    const output = (stream: "stdout" | "stderr") =>
      new Writable({
        write: (chunk: Buffer, _, done) => {
          if (this.life.alive) onOutput?.(stream, chunk.toString());
          done();
        },
      });
    const listenerMethods = ["on", "once", "off", "removeListener"] as const;
    this.globals = {
      ...Object.fromEntries(
        listenerMethods.map((method) => [method, this.signals[method].bind(this.signals)]),
      ),
      argv: [process.execPath, "tepui", ...args],
      env: { ...env },
      stdin: Readable.from([Buffer.from(input)]),
      stdout: output("stdout"),
      stderr: output("stderr"),
      exitCode: undefined,
      exit: (code?: number) => this.exit(code),
    };
  }

  exit(code: number | null = Number(this.globals.exitCode ?? 0)): void {
    this.end();
    this.signals.emit("exit", code);
  }
}
