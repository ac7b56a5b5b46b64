// Starts buildkitd in a container of the user's namespace, so that the namespace's network, limits and workload policy
// apply to every build. The namespace's other containers can reach its port, so it accepts only the engine's certificate.

import { once } from "node:events";
import { connect as connectTls, createSecureContext } from "node:tls";
import { HIDE_PROCESSES_VARIABLE } from "../../../contract/container-options/types.ts";
import { createCa, issueCertificate } from "../../../http/ca.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { createBuilderContainer, removeBuilder } from "../build/builder.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, hasStatus } from "../http/errors.ts";
import { createDialer } from "../ports/dialer.ts";
import { readLines } from "../streams/log-lines.ts";
import { sourceOf } from "../streams/output.ts";
import { liveRun } from "../streams/runs.ts";
import { chooseCacheVolume } from "./cache-volume.ts";
import { type Channel, connectOver } from "./grpc.ts";
import { BUILDER_CHECK_TIMEOUT_MS, BUILDER_POLL_MS, BUILDER_START_MS } from "./limits.ts";
import { outgoingVariables } from "./outgoing.ts";
import { BUILDER_COMMAND, BUILDER_PORT, CACHE_DIRECTORY } from "./script.ts";

const SERVER_NAME = "buildkit.tepui";
const LOG_LINES = 3;
const PORT = { containerPort: BUILDER_PORT, protocol: "tcp", hostIp: "", hostPort: 0 } as const;

export interface Daemon {
  readonly containerId: string;
  /** The engine's own connection. */
  readonly channel: Channel;
  connect(): Promise<Channel>;
}

/** Leaves no container behind if it fails. */
export async function startDaemon(engine: Engine, caller: Caller, image: string): Promise<Daemon> {
  const { containers, clock } = engine;
  // The builder of an earlier term would hold the lock of the cache.
  const earlier = containers
    .list(caller.namespace)
    .filter(
      ({ definition }) =>
        definition.isInternal && definition.mounts.some(({ Destination }) => Destination === CACHE_DIRECTORY),
    );
  await Promise.all(earlier.map(({ id }) => removeBuilder(engine, caller, id)));
  const [volume, { variables, secureContext }] = await Promise.all([
    chooseCacheVolume(engine, caller),
    issueCertificates(clock.wallMs()),
  ]);
  const {
    container: { id },
  } = await createBuilderContainer(engine, caller, image, {
    Cmd: BUILDER_COMMAND,
    Env: [...variables, ...(await outgoingVariables(process.env, engine.logger)), HIDE_PROCESSES_VARIABLE],
    HostConfig: { Binds: [`${volume}:${CACHE_DIRECTORY}`] },
  });
  const dial = createDialer(engine.agentClient, clock);
  async function connect(): Promise<Channel> {
    const run = liveRun(containers.get(id));
    if (run === undefined) throw new Error("the builder has exited");
    const socket = await dial({ ipAddress: "", ...run }, PORT);
    const secure = connectTls({ socket, secureContext, servername: SERVER_NAME, ALPNProtocols: ["h2"] });
    secure.on("error", () => socket.destroy());
    await once(secure, "secureConnect", { signal: AbortSignal.timeout(BUILDER_CHECK_TIMEOUT_MS) }).catch(
      (error: unknown) => {
        socket.destroy();
        throw error;
      },
    );
    return connectOver(secure);
  }
  try {
    await containers.start(caller, id);
    // The next start of the builder tries again.
    engine.volumes.exemptFromBackups(caller.namespace, volume).catch(() => undefined);
    return { containerId: id, connect, channel: await firstConnection(engine, id, connect) };
  } catch (error) {
    await removeBuilder(engine, caller, id);
    const message = errorMessage(error);
    throw new EngineError(500, `cannot start the builder: ${message}. ${adviceFor(error, volume)}`);
  }
}

/** The pattern matches the shell's error in an image without BuildKit. */
function adviceFor(error: unknown, volume: string): string {
  return hasStatus(error, 404) || /buildkitd.*(?:not found|no such file)/i.test(errorMessage(error))
    ? "An operator can select an image that the agents can pull with `tepui services --docker-buildkit-image`"
    : `To start on any agent with an empty cache, run: docker volume rm ${volume}`;
}

async function issueCertificates(nowMs: number) {
  const ca = await createCa("tepui-buildkit", nowMs);
  const server = await issueCertificate(ca, { name: "buildkitd", hosts: [SERVER_NAME] }, nowMs);
  const client = await issueCertificate(ca, { name: "engine", hosts: [], isClientOnly: true }, nowMs);
  return {
    variables: [`TLS_CA=${ca.cert}`, `TLS_CERT=${server.cert}`, `TLS_KEY=${server.key}`],
    secureContext: createSecureContext({ ca: ca.cert, ...client }),
  };
}

async function firstConnection(engine: Engine, id: string, connect: Daemon["connect"]): Promise<Channel> {
  const { clock, containers, signal } = engine;
  const deadline = clock.monotonicMs() + BUILDER_START_MS;
  for (;;) {
    try {
      return await connect();
    } catch (error) {
      if (containers.get(id)?.status !== "running") throw new Error(await lastOutput(engine, id));
      if (signal.aborted || clock.monotonicMs() > deadline) throw error;
      await delay(clock, BUILDER_POLL_MS, signal);
    }
  }
}

async function lastOutput(engine: Engine, id: string): Promise<string> {
  const container = engine.containers.get(id);
  const sources = (container?.runs ?? []).map((run) => sourceOf(engine, id, run));
  let text = "";
  for await (const lines of readLines(engine, sources, { follow: false, tail: LOG_LINES }, engine.signal))
    for (const { bytes } of lines) text += bytes.toString();
  return `it exited with code ${container?.exitCode}: ${text.trim() || container?.error}`;
}
