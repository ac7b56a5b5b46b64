// POST /grpc and POST /session, through which buildx uses the namespace's BuildKit as if it were dockerd's.
import { invalid } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { dockerConfigOf } from "../images/registry-auth.ts";
import type { Builders } from "./builders.ts";
import {
  type Channel,
  CONTROL,
  callUnary,
  connectOver,
  forward,
  type Rpc,
  receive,
  send,
  serveOver,
} from "./grpc.ts";
import { encode, type Field, mapFields } from "./protobuf.ts";
import { openSession, SESSION_HEADER_PREFIX } from "./session.ts";
import { type Solving, solve } from "./solve.ts";

/** With this label, buildx would expect an engine that stores attestations and images of several platforms. */
const SNAPSHOTTER_LABEL = "org.mobyproject.buildkit.worker.snapshotter";

/** buildx also connects only to see whether the endpoint exists, so the builder starts with the first call. */
export function serveControl(call: Call, builders: Builders): undefined {
  let connected: Promise<Omit<Solving, "call">> | undefined;
  async function connect() {
    const builder = await builders.use(call);
    return { builder, channel: await builder.connect(call.signal) };
  }
  serveOver(upgrade(call), async (rpc) => {
    // A client without a collector sends its traces here.
    if (rpc.path.startsWith("/opentelemetry.")) return await send(rpc, encode([]));
    connected ??= connect();
    const { builder, channel } = await connected;
    if (rpc.path === `${CONTROL}/ListWorkers`) return await listWorkers(rpc, channel);
    if (rpc.path !== `${CONTROL}/Solve`) return await forward(rpc, channel);
    const solving = { call: { ...call, signal: rpc.signal }, builder, channel };
    await send(rpc, encode(mapFields(1, await solve(solving, await receive(rpc), rpc.headers))));
  });
}

async function listWorkers(rpc: Rpc, channel: Channel): Promise<void> {
  const response = await callUnary(channel, rpc.path, (await receive(rpc)).replace([], []), rpc.signal);
  const workers = response.children(1).map((worker): Field => {
    const labels = [...worker.map(2)].filter(([name]) => name !== SNAPSHOTTER_LABEL);
    return [1, worker.replace([2], mapFields(2, labels))];
  });
  await send(rpc, response.replace([1], workers));
}

export async function serveSession(call: Call, builders: Builders): Promise<undefined> {
  const { request, signal } = call;
  requireUpgrade(call);
  const builder = await builders.use(call);
  const client = connectOver(upgrade(call));
  const headers = Object.entries(request.headersDistinct).filter(([name]) =>
    name.startsWith(SESSION_HEADER_PREFIX),
  );
  const connection = openSession(builder, {
    signal,
    headers: Object.fromEntries(headers),
    credentials: (registry) => credentialsOf(client, registry, signal),
    handle: (rpc) => forward(rpc, client),
  });
  connection.once("close", () => client.destroy());
}

/** A client without credentials may not have the service. */
async function credentialsOf(client: Channel, registry: string, signal: AbortSignal) {
  const request = encode([[1, registry === "docker.io" ? "registry-1.docker.io" : registry]]);
  const response = await callUnary(client, "/moby.filesync.v1.Auth/Credentials", request, signal).catch(
    () => undefined,
  );
  const username = response?.text(1);
  const secret = response?.text(2);
  return dockerConfigOf({
    [registry]: username ? { username, password: secret } : { identitytoken: secret },
  });
}

function requireUpgrade({ request }: Call): void {
  if (request.headers.upgrade !== "h2c") throw invalid("the request needs the header Upgrade: h2c");
}

function upgrade(call: Call) {
  requireUpgrade(call);
  return call.hijack("application/grpc");
}
