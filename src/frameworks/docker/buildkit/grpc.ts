// gRPC over connections that exist already. It forwards calls without knowing their services, which a gRPC library
// cannot do.
import { once } from "node:events";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type Http2Session,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Stream,
} from "node:http2";
import { Duplex, PassThrough, type Readable, type Writable } from "node:stream";
import type { ReadableWritablePair } from "node:stream/web";
import { errorMessage } from "../../../kernel/errors.ts";
import { GRPC_CALLS_MAX, GRPC_MESSAGE_BYTES_MAX, GRPC_WINDOW_BYTES } from "./limits.ts";
import { Message } from "./protobuf.ts";

export const CONTROL = "/moby.buildkit.v1.Control";
export const CONTENT = "/containerd.services.content.v1.Content";
export const STATUS = { unknown: 2, notFound: 5, unimplemented: 12, unavailable: 14 } as const;

const PREFIX_BYTES = 5;
const CONTENT_TYPE = { "content-type": "application/grpc" };
const SESSION_OPTIONS = {
  // BuildKit sends a header for each pattern of .dockerignore.
  maxHeaderListPairs: 4_096,
  settings: { initialWindowSize: GRPC_WINDOW_BYTES, maxConcurrentStreams: GRPC_CALLS_MAX },
  // In megabytes.
  maxSessionMemory: 64,
  // BuildKit puts the Dockerfile and its stack traces into the trailers of an error.
  maxSendHeaderBlockLength: GRPC_MESSAGE_BYTES_MAX,
  // BuildKit cancels each read of a blob when it has the bytes.
  streamResetBurst: 100_000,
  streamResetRate: 10_000,
};

export type Channel = ClientHttp2Session;

/** A call that the engine has received. */
export interface Rpc {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly stream: ServerHttp2Stream;
  /** Aborted when the call ends. */
  readonly signal: AbortSignal;
}

export class GrpcError extends Error {
  readonly code: number;
  /** The trailers with which a server failed the call. */
  readonly trailers: OutgoingHttpHeaders;

  constructor(code: number, message: string, trailers?: OutgoingHttpHeaders) {
    super(message);
    this.code = code;
    this.trailers = trailers ?? {
      "grpc-status": code,
      "grpc-message": encodeURIComponent(Buffer.from(message).toString()),
    };
  }
}

/** Closing either the channel or the connection closes the other. */
export function connectOver(connection: Duplex): Channel {
  return bind(
    connect("http://localhost", { ...SESSION_OPTIONS, createConnection: () => plain(connection) }),
    connection,
  );
}

/** A call succeeds when its handler resolves. */
export function serveOver(connection: Duplex, handle: (rpc: Rpc) => Promise<void>): void {
  bind(performServerHandshake(plain(connection), SESSION_OPTIONS), connection).on(
    "stream",
    (stream: ServerHttp2Stream, joined: IncomingHttpHeaders, _flags: number, raw: readonly string[] = []) => {
      const ended = new AbortController();
      stream.on("error", () => undefined).once("close", () => ended.abort());
      const rpc = { path: joined[":path"] ?? "", headers: headersOf(raw), stream, signal: ended.signal };
      void handle(rpc).then(
        () => finish(rpc, { "grpc-status": 0 }),
        (error: unknown) =>
          finish(
            rpc,
            (error instanceof GrpcError ? error : new GrpcError(STATUS.unknown, errorMessage(error)))
              .trailers,
          ),
      );
    },
  );
}

/** Node joins the values of a repeated header, such as the paths that BuildKit asks for. */
function headersOf(raw: readonly string[]): IncomingHttpHeaders {
  const headers = new Map<string, string | string[]>();
  for (let at = 0; at < raw.length; at += 2) {
    const [name = "", value = ""] = raw.slice(at, at + 2);
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : [earlier, value].flat());
  }
  return Object.fromEntries(headers);
}

/** Node accepts a pair of its own streams, but its type declarations list only a pair of web streams. */
export function duplexOf(readable: Readable, writable: Writable): Duplex {
  return Duplex.from({ readable, writable } as unknown as ReadableWritablePair);
}

/** Given a socket, HTTP/2 would read from its handle, past the socket's buffer and its listeners. */
function plain(connection: Duplex): Duplex {
  return duplexOf(connection, connection).on("error", () => undefined);
}

function bind<Session extends Http2Session>(session: Session, connection: Duplex): Session {
  const close = () => void session.destroy();
  connection.on("error", close).once("end", close).once("close", close);
  session.on("error", () => undefined).once("close", () => connection.destroy());
  session.once("localSettings", () => session.destroyed || session.setLocalWindowSize(8 * GRPC_WINDOW_BYTES));
  return session;
}

function begin({ stream }: Rpc, headers: OutgoingHttpHeaders = CONTENT_TYPE): void {
  if (!stream.headersSent) orReset(stream, () => stream.respond(headers, { waitForTrailers: true }));
}

/** Node throws for a closed stream, and for some headers that it accepts from a peer. */
function orReset(stream: ServerHttp2Stream, sendHeaders: () => void): void {
  try {
    sendHeaders();
  } catch {
    stream.destroy();
  }
}

function finish(rpc: Rpc, trailers: OutgoingHttpHeaders): void {
  const { stream } = rpc;
  begin(rpc);
  stream.once("wantTrailers", () => orReset(stream, () => stream.sendTrailers(trailers)));
  stream.unpipe().resume().end();
}

async function write(rpc: Rpc, bytes: Uint8Array): Promise<void> {
  const { stream, signal } = rpc;
  begin(rpc);
  signal.throwIfAborted();
  if (!stream.write(bytes)) await once(stream, "drain", { signal });
}

export function send(rpc: Rpc, message: Uint8Array): Promise<void> {
  return write(rpc, frame(message));
}

/** Reads the request of a call that has only one. */
export function receive({ stream }: Rpc): Promise<Message> {
  return single(messagesOf(chunksOf(stream)));
}

export async function forward(rpc: Rpc, channel: Channel): Promise<void> {
  const upstream = open(channel, rpc.path, rpc.headers, rpc.signal);
  upstream.once(
    "response",
    (headers) => "grpc-status" in headers || begin(rpc, withoutPseudoHeaders(headers)),
  );
  // A server may finish before it has read everything.
  upstream.once("aborted", () => rpc.stream.unpipe(upstream).resume());
  rpc.stream.pipe(upstream);
  for await (const chunk of responseOf(upstream)) await write(rpc, chunk);
}

export function open(
  channel: Channel,
  path: string,
  headers: OutgoingHttpHeaders,
  signal: AbortSignal,
): ClientHttp2Stream {
  if (channel.closed || channel.destroyed) throw connectionLost();
  const all = {
    ...withoutPseudoHeaders(headers),
    ...CONTENT_TYPE,
    te: "trailers",
    ":method": "POST",
    ":path": path,
  };
  return channel.request(all, { signal }).on("error", () => undefined);
}

/** Makes a call with one request. @throws GrpcError */
export async function* callStream(
  channel: Channel,
  path: string,
  request: Uint8Array,
  signal: AbortSignal,
  headers: OutgoingHttpHeaders = {},
): AsyncGenerator<Message> {
  yield* responsesOf(open(channel, path, headers, signal).end(frame(request)));
}

export function callUnary(...args: Parameters<typeof callStream>): Promise<Message> {
  return single(callStream(...args));
}

export function responsesOf(stream: ClientHttp2Stream): AsyncGenerator<Message> {
  return messagesOf(responseOf(stream));
}

/** Start to read it before the response can arrive. */
async function* responseOf(stream: ClientHttp2Stream): AsyncGenerator<Buffer> {
  let trailers: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"])
    stream.once(event, (headers: IncomingHttpHeaders) => {
      trailers = headers;
    });
  try {
    yield* chunksOf(stream);
  } catch {
    throw connectionLost();
  } finally {
    stream.destroy();
  }
  const { "grpc-status": code, "grpc-message": message = "" } = trailers;
  if (code === undefined) throw connectionLost();
  if (code !== "0")
    throw new GrpcError(Number(code), decodeMessage(String(message)), withoutPseudoHeaders(trailers));
}

function connectionLost(): GrpcError {
  return new GrpcError(
    STATUS.unavailable,
    "the connection to the builder was lost; the next build starts a new builder",
  );
}

function decodeMessage(text: string): string {
  return text.replace(/(?:%[0-9a-f]{2})+/gi, (codes) =>
    Buffer.from(codes.replaceAll("%", ""), "hex").toString(),
  );
}

/** The stream's own iterator fails when a server finishes before the client, although the response is complete. */
function chunksOf(stream: Readable): AsyncIterable<Buffer> {
  const chunks = stream.pipe(new PassThrough());
  stream.once("close", () => stream.readableEnded || chunks.destroy());
  return chunks;
}

async function* messagesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Message> {
  let parts: Buffer[] = [];
  let [buffered, needed] = [0, PREFIX_BYTES];
  for await (const chunk of chunks) {
    parts.push(chunk);
    buffered += chunk.length;
    if (buffered < needed) continue;
    let rest = Buffer.concat(parts);
    for (needed = frameBytes(rest); rest.length >= needed; needed = frameBytes(rest)) {
      yield new Message(rest.subarray(PREFIX_BYTES, needed));
      rest = rest.subarray(needed);
    }
    [parts, buffered] = [[rest], rest.length];
  }
}

function frameBytes(bytes: Buffer): number {
  if (bytes.length < PREFIX_BYTES) return PREFIX_BYTES;
  if (bytes[0] !== 0) throw new GrpcError(STATUS.unimplemented, "compressed messages are not supported");
  if (bytes.readUInt32BE(1) > GRPC_MESSAGE_BYTES_MAX)
    throw new Error(`a message is larger than ${GRPC_MESSAGE_BYTES_MAX} bytes (GRPC_MESSAGE_BYTES_MAX)`);
  return PREFIX_BYTES + bytes.readUInt32BE(1);
}

export function frame(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function single(messages: AsyncIterable<Message>): Promise<Message> {
  let last: Message | undefined;
  for await (const message of messages) last = message;
  if (last === undefined) throw new Error("the call has no message");
  return last;
}

function withoutPseudoHeaders(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith(":")));
}
