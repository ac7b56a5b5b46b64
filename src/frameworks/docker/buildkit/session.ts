// A session is a gRPC connection in the opposite direction, on which BuildKit asks the client for files, secrets and
// credentials. The engine responds to the calls about base images itself.
import type { OutgoingHttpHeaders } from "node:http2";
import { type Duplex, Readable, Writable } from "node:stream";
import { type Credentials, STORE } from "./base-images.ts";
import type { Builder } from "./builders.ts";
import { CONTENT, CONTROL, duplexOf, frame, open, type Rpc, responsesOf, serveOver } from "./grpc.ts";
import { encode } from "./protobuf.ts";

export const SESSION_HEADER_PREFIX = "x-docker-expose-session-";
const CHECK_POLICY = "/moby.buildkit.v1.sourcepolicy.policysession.PolicyVerifier/CheckPolicy";

export interface SessionClient {
  /** The session's id, shared key and methods. */
  readonly headers: OutgoingHttpHeaders;
  readonly signal: AbortSignal;
  readonly credentials: Credentials;
  handle(rpc: Rpc): Promise<void>;
}

/** @returns the session's connection */
export function openSession(builder: Builder, client: SessionClient): Duplex {
  const id = String(client.headers[`${SESSION_HEADER_PREFIX}uuid`]);
  const connection = connectionOf(builder, client);
  serveOver(connection, (rpc) => {
    const bases = builder.builds.get(id);
    if (bases === undefined) return client.handle(rpc);
    if (rpc.path === CHECK_POLICY) return bases.checkPolicy(rpc, client.credentials);
    if (rpc.headers["buildkit-attachable-store-id"] !== `oci:${STORE}`) return client.handle(rpc);
    return rpc.path === `${CONTENT}/Read` ? bases.read(rpc) : bases.describe(rpc);
  });
  return connection;
}

/** Control.Session carries the connection's bytes in messages. */
function connectionOf({ channel }: Builder, { headers, signal }: SessionClient): Duplex {
  const stream = open(channel, `${CONTROL}/Session`, headers, signal);
  async function* received(): AsyncGenerator<Buffer> {
    for await (const message of responsesOf(stream)) yield message.bytes(1);
  }
  const writable = new Writable({
    writev: (writes, done) =>
      void stream.write(frame(encode([[1, Buffer.concat(writes.map(({ chunk }) => chunk))]])), done),
  });
  const connection = duplexOf(Readable.from(received(), { objectMode: false }), writable);
  return connection.once("close", () => stream.destroy());
}
