// Starts a master's consensus thread and connects the main thread to it.
import { Worker } from "node:worker_threads";
import { errorStack } from "../../kernel/errors.ts";
import type { MemberId } from "../../kernel/ids.ts";
import type { Channel } from "../../master/consensus/channel.ts";
import type { ToDecider, ToMember } from "../../master/consensus/messages.ts";
import { deserializeError, type SerializedError } from "../../master/consensus/serialized-error.ts";
import type { MasterMember, MemberStartInfo } from "../../master/master.ts";
import type { LoggingOptions } from "../logging/pino-logger.ts";
import type { TlsPaths } from "../tls/files.ts";

/** Plain data, because it is cloned into the thread. */
export interface ConsensusConfig {
  readonly self: MemberId;
  /** The initial members, including this one. A joining master uses only its own entry. */
  readonly members: readonly MasterMember[];
  readonly joining: boolean;
  readonly clusterName: string;
  readonly dataDirectory: string;
  readonly raft: {
    /** Where Raft listens. */
    readonly listenHost: string;
    readonly tls: Partial<TlsPaths>;
    /** Allow plain TCP on non-loopback addresses. */
    readonly insecure: boolean;
  };
  /** Retention limits of the log archive. A `bytesMax` of 0 disables the archive. */
  readonly archive: { readonly bytesMax: number; readonly ageMsMax: number };
  readonly snapshotIntervalEntries: number;
  readonly electionTimeoutMs: number;
  /** The disk space that is held for the log. */
  readonly reserveBytes?: number | undefined;
  readonly logging: LoggingOptions;
}

/** The thread's first message. */
export type StartupResult =
  | { readonly kind: "opened"; readonly opened: MemberStartInfo }
  | { readonly kind: "failed"; readonly error: SerializedError };

export interface ConsensusLink {
  readonly channel: Channel<ToMember, ToDecider>;
  readonly opened: MemberStartInfo;
  /** Terminates the thread immediately. Stop its Raft member first. */
  terminate(): Promise<void>;
}

/** scripts/build.mjs recognizes this pattern, emits the file as an entry point and rewrites the URL. */
const THREAD = new URL("./consensus-thread.ts", import.meta.url);

/**
 * @param onExit called if the thread exits unexpectedly
 * @throws LogCorruptionError, or Error if the Raft port is in use or would be exposed without authentication
 */
export async function startConsensus(
  config: ConsensusConfig,
  onExit: (reason: string) => void,
): Promise<ConsensusLink> {
  const worker = new Worker(THREAD, { workerData: config, name: "raft" });
  let isTerminating = false;
  const exited = new Promise<StartupResult>((resolve) => {
    const reportExit = (reason: string): void => {
      resolve({ kind: "failed", error: { kind: "other", message: reason } });
      if (!isTerminating) onExit(reason);
    };
    worker.once("error", (error) => reportExit(errorStack(error)));
    worker.once("exit", (code) => reportExit(`the consensus thread exited with code ${code}`));
  });
  const opening = new Promise<StartupResult>((resolve) => void worker.once("message", resolve));
  const first = await Promise.race([opening, exited]);
  const terminate = async (): Promise<void> => {
    isTerminating = true;
    await worker.terminate();
  };
  if (first.kind === "failed") {
    await terminate();
    throw deserializeError(first.error);
  }
  const channel: Channel<ToMember, ToDecider> = {
    post: (message, transfer = []) => worker.postMessage(message, [...transfer]),
    listen: (onMessage) => void worker.on("message", onMessage),
  };
  return { channel, opened: first.opened, terminate };
}
