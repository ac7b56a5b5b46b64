// The gRPC client for containerd's Unix socket: unary calls, streams and error mapping.
import {
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  credentials,
  Metadata,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import { RuntimeFailure } from "../../../runtime.ts";
import {
  CALL_TIMEOUT_MS,
  CONNECT_TIMEOUT_MS,
  MAX_MESSAGE_BYTES,
  RECONNECT_FIRST_MS,
  RECONNECT_MAX_MS,
} from "../../limits.ts";
import { type Codec, createCodec } from "./codec.ts";
import type { Method } from "./methods.ts";

export interface CallOptions {
  /** A lease that protects the resources created by the call from garbage collection. */
  readonly lease?: string;
  /** Defaults to CALL_TIMEOUT_MS. */
  readonly timeoutMs?: number;
}

/** Exposes the codec for messages that use another transport. Streams also accept encoded messages. */
export interface Connection extends Codec {
  readonly address: string;
  readonly namespace: string;
  /** Rejects with a RuntimeFailure "unavailable" that includes troubleshooting advice. */
  ready(): Promise<void>;
  /** Rejects with a ServiceError. Waits for a reconnect if the connection is down. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response>;
  readStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): ClientReadableStream<Response>;
  duplexStream<Request, Response>(
    method: Method<Request, Response>,
    options?: CallOptions,
  ): ClientDuplexStream<Request | Uint8Array, Response>;
  close(): void;
}

/**
 * Connects lazily, on the first call.
 * @param address absolute path of the socket
 */
export function connect(address: string, namespace: string): Connection {
  const { encode, decode } = createCodec();
  const client = new Client(`unix:${address}`, credentials.createInsecure(), {
    "grpc.max_receive_message_length": MAX_MESSAGE_BYTES,
    "grpc.max_send_message_length": MAX_MESSAGE_BYTES,
    "grpc.initial_reconnect_backoff_ms": RECONNECT_FIRST_MS,
    "grpc.max_reconnect_backoff_ms": RECONNECT_MAX_MS,
  });
  const codec = <Request, Response>(method: Method<Request, Response>) => ({
    encode: (request: Request | Uint8Array) => encode(method.request, request),
    decode: (bytes: Buffer) => decode<Response>(method.response, bytes),
  });
  return {
    address,
    namespace,
    ready: () => waitUntilReady(client, address),
    call: (method, request, options = {}) =>
      new Promise((resolve, reject) => {
        const { encode: serialize, decode: deserialize } = codec(method);
        const metadata = metadataOf(namespace, options);
        const deadline = Date.now() + (options.timeoutMs ?? CALL_TIMEOUT_MS);
        client.makeUnaryRequest(
          method.path,
          serialize,
          deserialize,
          request,
          metadata,
          { deadline },
          (error, response) => {
            if (error !== null) reject(error);
            else resolve(response as NonNullable<typeof response>);
          },
        );
      }),
    readStream: (method, request, options = {}) => {
      const { encode: serialize, decode: deserialize } = codec(method);
      return client.makeServerStreamRequest(
        method.path,
        serialize,
        deserialize,
        request,
        metadataOf(namespace, options),
      );
    },
    duplexStream: (method, options = {}) => {
      const { encode: serialize, decode: deserialize } = codec(method);
      return client.makeBidiStreamRequest(
        method.path,
        serialize,
        deserialize,
        metadataOf(namespace, options),
      );
    },
    encode,
    decode,
    close: () => client.close(),
  };
}

export function isStatus(error: unknown, ...codes: readonly status[]): boolean {
  return isServiceError(error) && codes.includes(error.code);
}

export function isNotFound(error: unknown): boolean {
  return isStatus(error, status.NOT_FOUND);
}

export function isAlreadyExists(error: unknown): boolean {
  return isStatus(error, status.ALREADY_EXISTS);
}

/** Treats NOT_FOUND as success. */
export async function ignoreNotFound(call: Promise<unknown>): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/**
 * Treats a call to a task that is gone as success. While containerd deletes a task, it reports the closed connection to the
 * shim instead of NOT_FOUND. It also kills the task of a shim that has died.
 */
export async function ignoreTaskGone(call: Promise<unknown>): Promise<void> {
  try {
    await ignoreNotFound(call);
  } catch (error) {
    if (!(isServiceError(error) && error.details.includes("ttrpc: closed"))) throw error;
  }
}

/** Treats ALREADY_EXISTS as success. */
export async function ignoreAlreadyExists(call: Promise<unknown>): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}

/** Converts a gRPC error to a RuntimeFailure. Returns other errors unchanged. */
export function asRuntimeFailure(error: unknown, address: string): unknown {
  if (!isServiceError(error)) return error;
  if (error.code === status.UNAVAILABLE || error.code === status.DEADLINE_EXCEEDED) {
    return unavailable(address, error.details, error);
  }
  return new RuntimeFailure("launch-failed", `containerd: ${error.details}`, { cause: error });
}

export function unavailable(address: string, reason: string, cause?: unknown): RuntimeFailure {
  const advice =
    "is it installed (apt-get install --no-remove containerd) and running (systemctl start containerd), and may this user open the socket?";
  return new RuntimeFailure(
    "unavailable",
    `cannot connect to containerd at ${address}: ${reason}; ${advice}`,
    { cause },
  );
}

function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && "code" in error && typeof error.code === "number" && "details" in error;
}

function waitUntilReady(client: Client, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    client.waitForReady(Date.now() + CONNECT_TIMEOUT_MS, (error) => {
      if (error === undefined) resolve();
      else reject(unavailable(address, `not reachable within ${CONNECT_TIMEOUT_MS} ms`, error));
    });
  });
}

function metadataOf(namespace: string, options: CallOptions): Metadata {
  const metadata = new Metadata({ waitForReady: true });
  metadata.set("containerd-namespace", namespace);
  if (options.lease !== undefined) metadata.set("containerd-lease", options.lease);
  return metadata;
}
