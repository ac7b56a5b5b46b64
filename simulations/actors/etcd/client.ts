// A client of the simulated etcd adapter. It stays with one process until a call fails, so it may use a deposed leader.
import { codecOf, type KeyValue } from "../../../src/frameworks/kubernetes/etcd/messages.ts";
import type { Clock, Connection, Network, Random } from "../../../src/kernel/ports.ts";
import { chance, pick } from "../../../src/kernel/random.ts";
import { ETCD_PORT } from "./server.ts";

const CALL_TIMEOUT_MS = 3_000;
/** More than two progress intervals. */
const WATCH_TIMEOUT_MS = 12_000;
const DISCONNECT_PROBABILITY = 0.1;

export interface Response {
  readonly header: { readonly revision: number };
}

export interface WatchResponse extends Response {
  readonly created: boolean;
  readonly canceled: boolean;
  readonly events: readonly {
    readonly type: number;
    readonly kv: KeyValue;
    readonly prevKv: KeyValue | null;
  }[];
}

export interface ClientPorts {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly hosts: readonly string[];
}

export class EtcdClient {
  readonly #ports: ClientPorts;
  #host: string;

  constructor(ports: ClientPorts) {
    this.#ports = ports;
    this.#host = pick(ports.random, ports.hosts);
  }

  /**
   * @param method such as `KV/Range`
   * @returns undefined if the call has failed or its outcome is unknown
   */
  call<Result extends Response>(method: string, request: object): Promise<Result | undefined> {
    return this.#exchange<Result>(method, request, CALL_TIMEOUT_MS, () => true);
  }

  /** Resolves with true if the server cancels the watch. The client sometimes disconnects, so that it falls behind. */
  async watch(create: object, onResponse: (response: WatchResponse) => void): Promise<boolean> {
    const last = await this.#exchange<WatchResponse>(
      "Watch/Watch",
      { create },
      WATCH_TIMEOUT_MS,
      (response) => {
        if (!response.canceled) onResponse(response);
        return response.canceled || chance(this.#ports.random, DISCONNECT_PROBABILITY);
      },
    );
    return last?.canceled === true;
  }

  #exchange<Result>(
    method: string,
    request: object,
    timeoutMs: number,
    isLast: (response: Result) => boolean,
  ): Promise<Result | undefined> {
    const { network, clock, random, hosts } = this.#ports;
    const type = method.split("/")[1];
    return new Promise((resolve) => {
      const end = (response?: Result): void => {
        timer.cancel();
        connection.close();
        if (response === undefined) this.#host = pick(random, hosts);
        resolve(response);
      };
      let timer = clock.after(timeoutMs, () => end());
      const connection: Connection = network.dial(`${this.#host}:${ETCD_PORT}`, {
        onFrame(frame) {
          const response = codecOf<Result>(`${type}Response`).decode(Buffer.from(frame));
          timer.cancel();
          timer = clock.after(timeoutMs, () => end());
          if (isLast(response)) end(response);
        },
        onClose: () => end(),
      });
      connection.send(new TextEncoder().encode(`/etcdserverpb.${method}`));
      connection.send(codecOf(`${type}Request`).encode(request));
    });
  }
}
