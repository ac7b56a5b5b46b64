// A gRPC client for etcd or the etcd adapter, which sends requests in the forms that kube-apiserver uses.
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Client, type ClientDuplexStream, credentials } from "@grpc/grpc-js";
import type { EtcdAdapter } from "../../src/frameworks/kubernetes/etcd/adapter.ts";
import { codecOf, type KeyValue } from "../../src/frameworks/kubernetes/etcd/messages.ts";

interface Response {
  readonly header: { readonly revision: number };
}

export interface RangeResponse extends Response {
  readonly kvs: readonly KeyValue[];
  readonly count: number;
}

export interface WatchResponse extends Response {
  readonly watchId: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly events: readonly {
    readonly type: number;
    readonly kv: KeyValue;
    readonly prevKv: KeyValue | null;
  }[];
}

export interface Watch {
  readonly stream: ClientDuplexStream<object, WatchResponse>;
  readonly responses: readonly WatchResponse[];
  events(): WatchResponse["events"];
  /** Resolves when the condition holds. It is checked after each response. */
  until(condition: () => boolean): Promise<void>;
  readonly failure: Promise<Error>;
}

const MOD_REVISION = 2;

/** A key that ends with a slash is a prefix. */
export function keyRange(key: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(key), rangeEnd: Buffer.from(key.endsWith("/") ? `${key.slice(0, -1)}0` : "") };
}

export function ifUnchanged(key: string, modRevision: number): object {
  return { key: Buffer.from(key), target: MOD_REVISION, modRevision };
}

export class EtcdClient {
  readonly #client: Client;

  constructor(address: string) {
    this.#client = new Client(address, credentials.createInsecure(), {
      "grpc.enable_http_proxy": 0,
      "grpc.max_receive_message_length": -1,
    });
  }

  /** @param method such as `KV/Range` */
  call<Result = Response>(method: string, request: object, type = method.split("/")[1]): Promise<Result> {
    const { encode } = codecOf(`${type}Request`);
    const { decode } = codecOf<Result>(`${type}Response`);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${method}`,
        (message: object) => Buffer.from(encode(message)),
        decode,
        request,
        (error, response) => (response === undefined ? reject(error) : resolve(response)),
      );
    });
  }

  range(key: string, options: object = {}): Promise<RangeResponse> {
    return this.call("KV/Range", { ...keyRange(key), ...options });
  }

  async get(key: string): Promise<KeyValue | undefined> {
    return (await this.range(key)).kvs[0];
  }

  /** Returns the revision. */
  async put(key: string, value: string | Buffer, lease = 0): Promise<number> {
    const put = { key: Buffer.from(key), value: Buffer.from(value), lease };
    return (await this.call("KV/Txn", { success: [{ put }] })).header.revision;
  }

  async delete(key: string): Promise<void> {
    await this.call("KV/Txn", { success: [{ remove: keyRange(key) }] });
  }

  async grant(ttl: number, id = 0): Promise<number> {
    return (await this.call<{ id: number }>("Lease/LeaseGrant", { ttl, id })).id;
  }

  /** Resolves when the server has created the watch. */
  async watch(key: string, options: object = {}): Promise<Watch> {
    const stream = this.#client.makeBidiStreamRequest(
      "/etcdserverpb.Watch/Watch",
      (message: object) => Buffer.from(codecOf("WatchRequest").encode(message)),
      codecOf<WatchResponse>("WatchResponse").decode,
    );
    const responses: WatchResponse[] = [];
    const failure = new Promise<Error>((resolve) => stream.on("error", resolve));
    stream.on("data", (response: WatchResponse) => responses.push(response));
    stream.write({ create: { ...keyRange(key), prevKv: true, ...options } });
    async function until(condition: () => boolean): Promise<void> {
      while (!condition()) await once(stream, "data");
    }
    await until(() => responses.length > 0);
    return { stream, responses, failure, until, events: () => responses.flatMap(({ events }) => events) };
  }

  close(): void {
    this.#client.close();
  }
}

/** Serves the adapter on a loopback port, and connects to it. */
export async function connectTo(adapter: EtcdAdapter): Promise<EtcdClient> {
  const server = createServer({ noDelay: true }, adapter.accept).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return new EtcdClient(`127.0.0.1:${(server.address() as AddressInfo).port}`);
}
