// Execs: processes that clients and health checks run in a container.
import type { LogStream } from "../../../contract/task-logs.ts";
import type { Deferred } from "../../../kernel/deferred.ts";
import type { Timer } from "../../../kernel/ports.ts";
import type { ContainerInput, TerminalWindow } from "../../sdk/agent/index.ts";
import type { Container } from "../model.ts";

export interface ProcessConfig {
  readonly argv: readonly string[];
  /** `NAME=value`, in addition to the container's variables. */
  readonly env?: readonly string[];
  /** The container's user and working directory apply if these are empty. */
  readonly user?: string;
  readonly workingDir?: string;
  readonly isPrivileged?: boolean;
  readonly hasTerminal?: boolean;
  readonly window?: TerminalWindow | undefined;
  readonly hasInput?: boolean;
}

export interface ExecProcess {
  /** 0 if unknown. */
  readonly pid: number;
  readonly exitCode: Promise<number>;
  /** Must be read to its end. Throws if the connection to the agent breaks. */
  readonly output:
    | AsyncIterable<{ readonly stream: LogStream; readonly bytes: Uint8Array }>
    | readonly never[];
  /** Present if the process has stdin or a terminal. */
  readonly input?: ContainerInput;
}

export interface ExecConfig extends ProcessConfig {
  readonly hasStdout: boolean;
  readonly hasStderr: boolean;
  readonly detachKeys?: Uint8Array | undefined;
}

export interface Exec {
  readonly id: string;
  readonly containerId: string;
  readonly config: ExecConfig;
  /** Undefined if the process could not start. */
  readonly started: Deferred<ExecProcess | undefined>;
  isRunning: boolean;
  exitCode: number | null;
  pid: number;
  expiry?: Timer;
}

export interface StartOptions {
  /** The process gets no streams. */
  readonly isDetached?: boolean;
  readonly window?: ProcessConfig["window"];
  /** Kills the process. */
  readonly signal?: AbortSignal;
}

/** Methods throw an EngineError. */
export interface Execs {
  /** The container's execs that have not exited. */
  idsOf(containerId: string): readonly string[];
  find(namespace: string, id: string): { readonly exec: Exec; readonly container: Container };
  create(container: Container, config: ExecConfig): Exec;
  /** When the process's `exitCode` resolves, the exec shows it too. */
  start(exec: Exec, container: Container, options: StartOptions): Promise<ExecProcess>;
  emit(exec: Exec, action: string): void;
  forget(exec: Exec): void;
}
