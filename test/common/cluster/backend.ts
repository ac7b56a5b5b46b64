// What the real and the in-process backend implement. Tests use `Cluster`, which is built on it.
import type { SimCeph } from "../../../src/testkit/virtual/sim-ceph.ts";

export type Environment = Readonly<Record<string, string>>;

export interface AgentSpec {
  readonly cpus: number;
  readonly mem: number;
  /** In percent. */
  readonly oversubscription?: number;
  readonly attributes?: Readonly<Record<string, number | string>>;
  /** What the agent reports in place of its own hostname. Only in process. */
  readonly hostname?: string;
}

export interface BackendOptions {
  readonly directory: string;
  readonly masters: number;
  readonly masterFlags: readonly string[];
  readonly agents: readonly AgentSpec[];
  /** The number of services processes. */
  readonly services: number;
  readonly servicesBesideMasters: boolean;
}

export interface Daemon {
  /** `host:port` */
  readonly api: string;
  /** Does not wait until the daemon responds. */
  start(): void;
  stop(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
  /** The daemon stops responding and closes no connection, and an agent's tasks end. Send SIGKILL before `start`. */
  losePower(): Promise<void>;
  /** The daemon hears nothing and reaches nobody. @returns a function that ends this */
  cutOff(): () => void;
  log(): Promise<string>;
}

export interface AgentDaemon extends Daemon {
  readonly hostname: string;
  /** Sends SIGUSR1. */
  unregister(): Promise<void>;
  /** Runs `tepui leave`. @returns undefined if the drain has finished, and otherwise a text with what it waited for */
  leave(seconds: number): Promise<string | undefined>;
}

export interface Invocation {
  readonly args: readonly string[];
  readonly env: Environment;
  readonly input: string;
  onOutput(stream: "stdout" | "stderr", text: string): void;
}

export interface CliProcess {
  /** Resolves to the exit code, or to null if a signal ended the process. */
  readonly exited: Promise<number | null>;
  /** Sends SIGINT. */
  interrupt(): void;
}

export interface Backend {
  readonly masters: readonly Daemon[];
  readonly agents: readonly AgentDaemon[];
  readonly services: readonly Daemon[];
  /** Only in process. */
  readonly ceph?: SimCeph;
  /** All other calls, and all waiting, belong inside the scenario. In process, its timers use virtual time. */
  run<Value>(scenario: () => Promise<Value>): Promise<Value>;
  startCli(invocation: Invocation): CliProcess;
  /** Returns the first master's data directory, with the log up to now. */
  dataDirectory(): Promise<string>;
  close(): Promise<void>;
}
