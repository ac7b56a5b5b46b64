// Serves the subset of etcd's gRPC API that kube-apiserver uses, on a store of the masters.
import type { Duplex } from "node:stream";
import type { Clock } from "../../../kernel/ports.ts";
import type { KeyStore } from "../../sdk/index.ts";

export interface EtcdAdapterOptions {
  /** `kubernetes-NAME.data`. Nothing else may write to it. */
  readonly store: KeyStore;
  /** The version of the services lease. It fences the adapters of earlier terms. */
  readonly leaseVersion: number;
  readonly clock: Clock;
  /** Called at most once, when the adapter has stopped itself: with `LeaseLost`, or with an error of the store. */
  readonly onFailure: (error: unknown) => void;
}

export interface EtcdAdapter {
  /** Serves HTTP/2 on an authenticated connection. TLS must already be terminated, with the ALPN protocol `h2`. */
  accept(connection: Duplex): void;
  /** Closes all connections. */
  stop(): void;
}

/** Resolves when the data is loaded. @throws LeaseLost if a later term has started */
export function startEtcdAdapter(_options: EtcdAdapterOptions): Promise<EtcdAdapter> {
  return Promise.reject(new Error("The etcd adapter is not implemented yet"));
}
