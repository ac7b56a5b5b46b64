// The container in which buildah carries out one build. It belongs to the user's namespace, so the namespace's
// network, quota and workload policy apply to the build's commands.

import type { Readable } from "node:stream";
import { USER_NAMESPACES_PROFILE } from "../../../contract/container-options/types.ts";
import { type TarItem, tarEntries } from "../../../contract/images/tar-reader.ts";
import type { PathStat } from "../../../contract/layers/api.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { readArchive, statPath, writeArchive } from "../../sdk/agent/index.ts";
import { createContainer } from "../containers/create.ts";
import { builderLimitLabels } from "../containers/time-limits.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import type { Container } from "../model.ts";
import { readLines } from "../streams/log-lines.ts";
import { sourceOf } from "../streams/output.ts";
import { untilChange } from "../streams/runs.ts";
import { randomId } from "../volumes/request.ts";
import { BUILD_DIRECTORY, SCRIPT_PATH } from "./script.ts";
import { archiveOf } from "./tar.ts";

const IMAGE_ADVICE =
  ". An operator can select an image that the agents can pull with `tepui services --docker-builder-image`";

export interface Builder {
  /** About the options that the container does not honor. */
  readonly warnings: readonly string[];
  stat(path: string): Promise<PathStat>;
  read(path: string): AsyncGenerator<TarItem>;
  /** Creates a directory below BUILD_DIRECTORY and extracts the archive there. */
  extract(directory: string, archive: Readable): Promise<void>;
  /** @param files by their paths in BUILD_DIRECTORY */
  write(files: Readonly<Record<string, string>>): Promise<void>;
  /** Runs the script and passes on its output. @returns the container after its exit */
  run(onLine: (line: string) => Promise<void>): Promise<Container>;
}

/** Removes the container when `work` has ended, which it does soon after the client disconnects. */
export async function withBuilder<Result>(
  call: Call,
  image: string,
  hostConfig: object,
  work: (builder: Builder) => Promise<Result>,
): Promise<Result> {
  const { engine, caller } = call;
  const body = { Cmd: [SCRIPT_PATH], Volumes: { [BUILD_DIRECTORY]: {} }, HostConfig: hostConfig };
  const { container, warnings } = await createBuilderContainer(engine, caller, image, body);
  try {
    return await work({ ...(await connect(call, container.id)), warnings });
  } finally {
    await removeBuilder(engine, caller, container.id);
  }
}

/** Creates a container that runs a shell as root, may create user namespaces, and is hidden from Docker's clients. */
export function createBuilderContainer(
  engine: Engine,
  caller: Caller,
  image: string,
  request: { readonly HostConfig: object; readonly [field: string]: unknown },
) {
  const HostConfig = { ...request.HostConfig, SecurityOpt: [`seccomp=${USER_NAMESPACES_PROFILE}`] };
  const body = {
    ...request,
    Image: image,
    User: "0",
    Entrypoint: ["/bin/sh"],
    StopTimeout: 0,
    Labels: builderLimitLabels(engine, caller.namespace),
    HostConfig,
  };
  // The agent pulls the image, so it does not appear among the user's.
  const resolved = { id: "", reference: image, config: {}, platform: "linux" };
  const name = `tepui-builder-${randomId(engine.random).slice(0, 12)}`;
  return createContainer(engine, caller, body, { name, isInternal: true, image: resolved });
}

/** A build ends with its connection, so the builders of an earlier term have no client. */
export function removeAbandonedBuilders(engine: Engine): void {
  for (const { id, namespace, definition } of engine.containers.all()) {
    const caller = { namespace, principal: null, rights: null, isRedacted: false, address: null };
    if (definition.isInternal === true) void removeBuilder(engine, caller, id);
  }
}

export async function removeBuilder(engine: Engine, caller: Caller, id: string): Promise<void> {
  try {
    await engine.containers.remove(caller, id, { force: true, volumes: true });
  } catch (error) {
    if (!engine.signal.aborted)
      engine.logger.warn("cannot remove a builder", { id, error: errorMessage(error) });
  }
}

async function connect(call: Call, layer: string): Promise<Omit<Builder, "warnings">> {
  const { engine, caller, signal } = call;
  const client = engine.agentClient;
  const agent = await engine.containers.ensureLayer(caller, layer).catch((error: unknown) => {
    if (!(error instanceof EngineError)) throw error;
    throw new EngineError(
      error.status === 404 ? 500 : error.status,
      `cannot create the builder: ${error.message}${error.status === 404 ? IMAGE_ADVICE : ""}`,
    );
  });
  const write: Builder["write"] = (files) =>
    writeArchive(client, agent, { layer, path: BUILD_DIRECTORY }, archiveOf(files));
  return {
    write,
    stat: (path) => statPath(client, agent, { layer, path }),
    async *read(path) {
      yield* tarEntries(await readArchive(client, agent, { layer, path }, signal));
    },
    async extract(path, archive) {
      await write({ [`${path.slice(BUILD_DIRECTORY.length + 1)}/`]: "" });
      signal.throwIfAborted();
      await writeArchive(client, agent, { layer, path }, archive);
    },
    run: (onLine) => run(call, layer, onLine),
  };
}

async function run({ engine, caller, signal }: Call, id: string, onLine: (line: string) => Promise<void>) {
  signal.throwIfAborted();
  await engine.containers.start(caller, id);
  const sources = (engine.containers.get(id)?.runs.slice(-1) ?? []).map((each) => sourceOf(engine, id, each));
  for await (const lines of readLines(engine, sources, { follow: true }, signal))
    for (const { bytes } of lines) await onLine(bytes.toString());
  return await exitOf(engine, id, signal);
}

async function exitOf({ containers }: Engine, id: string, signal: AbortSignal): Promise<Container> {
  let container = containers.get(id);
  if (container?.status === "running")
    container = await untilChange<Container>(containers, id, signal, (_, after, finish) => {
      if (after?.status !== "running") finish(after);
    });
  if (signal.aborted || container === undefined) throw new Error("the build was canceled");
  return container;
}
