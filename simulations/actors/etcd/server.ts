// Runs the production etcd adapter in a simulated process. Frames replace gRPC: each call has its own connection, whose
// first frame is the method's path. An error closes the connection.
import { GrpcError } from "../../../src/frameworks/kubernetes/etcd/errors.ts";
import type { StreamHandler, UnaryMethod } from "../../../src/frameworks/kubernetes/etcd/grpc.ts";
import { type EtcdService, startEtcdService } from "../../../src/frameworks/kubernetes/etcd/service.ts";
import type { Term } from "../../../src/frameworks/runtime/runner.ts";
import type { SteadyClock } from "../../../src/frameworks/runtime/steady-time.ts";
import type { KeyStore } from "../../../src/frameworks/sdk/index.ts";
import type { Connection, ConnectionHandler, Network } from "../../../src/kernel/ports.ts";

export const ETCD_PORT = 2379;

export interface EtcdServerOptions {
  readonly host: string;
  readonly network: Network;
  readonly store: KeyStore;
}

export class EtcdServer {
  readonly #store: KeyStore;
  readonly #calls = new Map<Connection, StreamHandler>();
  #service: EtcdService | undefined;

  constructor({ host, network, store }: EtcdServerOptions) {
    this.#store = store;
    void network.listen(`${host}:${ETCD_PORT}`, (connection) => this.#accept(connection));
  }

  /** The caller stops the result when the term ends. */
  async startTerm(
    clock: SteadyClock,
    term: Pick<Term, "leaseVersion" | "fail">,
  ): Promise<Pick<EtcdService, "stop">> {
    const options = { store: this.#store, clock, leaseVersion: term.leaseVersion, onFailure: term.fail };
    this.#service = await startEtcdService(options, () => {
      for (const connection of [...this.#calls.keys()]) this.#close(connection);
    });
    return this.#service;
  }

  #accept(connection: Connection): ConnectionHandler {
    return {
      onFrame: (frame) => {
        const call = this.#calls.get(connection);
        if (call === undefined) this.#open(connection, new TextDecoder().decode(frame));
        else call.onMessage(Buffer.from(frame));
      },
      onClose: () => this.#close(connection),
    };
  }

  #open(connection: Connection, path: string): void {
    const service = this.#service?.isStopped() === false ? this.#service : undefined;
    const responses = { send: (message: Uint8Array) => connection.send(message), isFull: () => false };
    const call =
      service?.streaming.get(path)?.(responses) ?? this.#unaryCall(connection, service?.unary.get(path));
    if (call === undefined) connection.close();
    else this.#calls.set(connection, call);
  }

  #unaryCall(connection: Connection, method: UnaryMethod | undefined): StreamHandler | undefined {
    if (method === undefined) return undefined;
    const fail = (error: unknown): void => {
      // Any other error is a bug, which ends the run.
      if (!(error instanceof GrpcError)) throw error;
      this.#close(connection);
    };
    return {
      onMessage: (request) => void method(request).then((response) => connection.send(response), fail),
      onDrain: () => undefined,
      onClose: () => undefined,
    };
  }

  #close(connection: Connection): void {
    this.#calls.get(connection)?.onClose();
    this.#calls.delete(connection);
    connection.close();
  }
}
