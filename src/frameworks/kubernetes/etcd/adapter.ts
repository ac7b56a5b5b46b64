// Serves the etcd service over gRPC.

import type { Duplex } from "node:stream";
import type { StoreUsage } from "../core/summary.ts";
import { GrpcServer } from "./grpc.ts";
import { type EtcdAdapterOptions, startEtcdService } from "./service.ts";

export interface EtcdAdapter {
  /** Serves HTTP/2 on an authenticated connection. TLS must already be terminated, with the ALPN protocol `h2`. */
  accept(connection: Duplex): void;
  /** Undefined until the objects are loaded. */
  usage(): StoreUsage | undefined;
  /** Closes all connections. */
  stop(): void;
}

/** Resolves and throws like `startEtcdService`. */
export async function startEtcdAdapter(options: EtcdAdapterOptions): Promise<EtcdAdapter> {
  const { unary, streaming, isStopped, usage, stop } = await startEtcdService(options, () =>
    server.closeConnections(),
  );
  const server = new GrpcServer(unary, streaming);
  return {
    accept: (connection) => (isStopped() ? connection.destroy() : server.accept(connection)),
    usage,
    stop,
  };
}
