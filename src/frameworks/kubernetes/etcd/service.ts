// The methods of etcd's API that kube-apiserver uses, on a store of the masters. The transport is in adapter.ts.

import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { SteadyClock } from "../../runtime/steady-time.ts";
import type { KeyStore } from "../../sdk/index.ts";
import type { StoreUsage } from "../core/summary.ts";
import { unaryMethods } from "./calls.ts";
import { Database } from "./database.ts";
import type { ResponseStream, StreamHandler, StreamMethod, UnaryMethod } from "./grpc.ts";
import {
  CONFIRMATION_TIMEOUT_MS,
  ETCD_QUOTA_BYTES_MAX,
  TICK_INTERVAL_MS,
  WATCH_PROGRESS_INTERVAL_MS,
} from "./limits.ts";
import { WatchStream } from "./watch-stream.ts";

export interface EtcdAdapterOptions {
  /** `kubernetes-NAME.data`. Nothing else may write to it. */
  readonly store: KeyStore;
  /** The version of the services lease. It fences the adapters of earlier terms. */
  readonly leaseVersion: number;
  readonly clock: SteadyClock;
  /** Called at most once, when the adapter has stopped itself: with `LeaseLost`, or with an error of the store. */
  readonly onFailure: (error: unknown) => void;
}

/** The methods are keyed by their gRPC path. */
export interface EtcdService {
  readonly unary: ReadonlyMap<string, UnaryMethod>;
  readonly streaming: ReadonlyMap<string, StreamMethod>;
  /** The transport must then refuse connections. */
  isStopped(): boolean;
  usage(): StoreUsage;
  stop(): void;
}

/**
 * Resolves when the data is loaded.
 * @param closeConnections makes the clients look for the leader again; not called before the result resolves
 * @throws LeaseLost if a later term has started
 * @throws FrameworkError if the masters have no store key, because Secrets are never stored unencrypted
 */
export async function startEtcdService(
  { onFailure, ...options }: EtcdAdapterOptions,
  closeConnections: () => void,
): Promise<EtcdService> {
  const { clock } = options;
  const streams = new Set<WatchStream>();
  let isStopped = false;
  const database = await Database.open({
    ...options,
    onCommit() {
      for (const stream of streams) stream.flush();
    },
    onFailure(error) {
      stop();
      onFailure(error);
    },
  });

  function watch(responses: ResponseStream): StreamHandler {
    const stream = new WatchStream(database, responses);
    streams.add(stream);
    return {
      onMessage: (message) => stream.receive(message),
      onDrain: () => stream.flush(),
      onClose: () => streams.delete(stream),
    };
  }

  /** Without this check, a deposed adapter that serves only watches would keep them open and silent. */
  async function checkTerm(): Promise<void> {
    const timeout = clock.after(CONFIRMATION_TIMEOUT_MS, closeConnections);
    await database.confirm().finally(() => timeout.cancel());
  }

  function stop(): void {
    isStopped = true;
    for (const timer of timers) timer.cancel();
    database.close();
    closeConnections();
  }

  async function tick(): Promise<void> {
    await checkTerm();
    database.recheckSpace();
    await database.deleteExpired();
  }

  const timers = [
    // A tick rejects only after the database has reported its failure or was closed.
    repeat(clock, TICK_INTERVAL_MS, () => tick().catch(() => undefined)),
    repeat(clock, WATCH_PROGRESS_INTERVAL_MS, async () => {
      for (const stream of streams) stream.notifyProgress();
    }),
  ];
  return {
    unary: unaryMethods(database, clock),
    streaming: new Map([["/etcdserverpb.Watch/Watch", watch]]),
    isStopped: () => isStopped,
    usage: () => ({
      usedMb: Math.ceil(database.keyspace.bytes / 2 ** 20),
      quotaMb: ETCD_QUOTA_BYTES_MAX / 2 ** 20,
    }),
    stop,
  };
}
