// Starts a master's consensus thread and connects the main thread to it.
import { Worker } from "node:worker_threads";
import type { MemberId } from "../kernel/ids.ts";
import type { Channel } from "../master/consensus/channel.ts";
import { asError, type FailureNote } from "../master/consensus/failures.ts";
import type { ToDecider, ToMember } from "../master/consensus/messages.ts";
import type { MasterMember, Opened } from "../master/master.ts";
import type { LoggingOptions } from "./pino-tracer.ts";
import type { TlsPaths } from "./tls/files.ts";

/** Plain data, because it is cloned into the thread. */
export interface ConsensusConfig {
  readonly self: MemberId;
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
  readonly archive: { readonly bytesMax: number; readonly ageMsMax: number };
  readonly snapshotIntervalEntries: number;
  readonly logging: LoggingOptions;
}

/** The thread's first message. */
export type ThreadOpening =
  | { readonly kind: "opened"; readonly opened: Opened }
  | { readonly kind: "failed"; readonly note: FailureNote };

export interface ConsensusLink {
  readonly channel: Channel<ToMember, ToDecider>;
  readonly opened: Opened;
  /** Terminates the thread immediately. Stop its Raft member first. */
  end(): Promise<void>;
}

/** scripts/build.mjs recognizes this pattern, emits the file as an entry point and rewrites the URL. */
const THREAD = new URL("./consensus-thread.ts", import.meta.url);

/**
 * @param onExit called if the thread exits unexpectedly
 * @throws LogDamage, or Error if the Raft port is in use or would be exposed without authentication
 */
export async function startConsensus(
  config: ConsensusConfig,
  onEnd: (reason: string) => void,
): Promise<ConsensusLink> {
  const worker = new Worker(THREAD, { workerData: config, name: "raft" });
  let isEnding = false;
  const ended = new Promise<ThreadOpening>((resolve) => {
    const tell = (reason: string): void => {
      resolve({ kind: "failed", note: { kind: "other", message: reason } });
      if (!isEnding) onEnd(reason);
    };
    worker.once("error", (error) =>
      tell(error instanceof Error ? (error.stack ?? error.message) : String(error)),
    );
    worker.once("exit", (code) => tell(`the consensus thread exited with code ${code}`));
  });
  const opening = new Promise<ThreadOpening>((resolve) => void worker.once("message", resolve));
  const first = await Promise.race([opening, ended]);
  const end = async (): Promise<void> => {
    isEnding = true;
    await worker.terminate();
  };
  if (first.kind === "failed") {
    await end();
    throw asError(first.note);
  }
  const channel: Channel<ToMember, ToDecider> = {
    post: (message, moved = []) => worker.postMessage(message, [...moved]),
    listen: (onMessage) => void worker.on("message", onMessage),
  };
  return { channel, opened: first.opened, end };
}
