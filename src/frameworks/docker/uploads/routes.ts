// Passes uploads and downloads to the agent that has the volume, and replaces secret files.
import { pipeline } from "node:stream/promises";
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import { UPLOAD_PATHS, type UploadState } from "../../../contract/uploads/api.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AgentError, type AgentRequest } from "../../sdk/agent/index.ts";
import { invalid } from "../containers/request/decode.ts";
import { EngineError } from "../http/errors.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { userRequestOf } from "../state/audit.ts";
import { type SecretFile, UPLOAD_ROUTES } from "./api.ts";
import { contentOf, SECRET_FILE } from "./mounts.ts";
import { resolvePaths } from "./resolve.ts";

const NOTHING_UPLOADED: UploadState = { stamps: {}, taskDirectories: [], kept: [], hasFiles: false };

export const uploadRoutes: readonly Route[] = [
  { method: "POST", path: UPLOAD_ROUTES.resolve, access: "change", handle: resolvePaths },
  { method: "GET", path: UPLOAD_ROUTES.uploads, access: "change", handle: showState },
  { method: "PUT", path: UPLOAD_ROUTES.uploads, access: "change", handle: upload },
  { method: "GET", path: UPLOAD_ROUTES.files, access: "change", handle: download },
  { method: "PUT", path: UPLOAD_ROUTES.secretFile, access: "change", handle: replaceSecretFile },
];

async function showState(call: Call): Promise<Reply | undefined> {
  const volume = await findPlaced(call);
  try {
    if (volume !== undefined) return await relay(call, volume, { path: UPLOAD_PATHS.uploads });
  } catch (error) {
    // The first launch is still creating the volume. If its data is lost instead, the launch reports that.
    if (!(error instanceof EngineError && error.status === 410)) throw error;
  }
  return { status: 200, body: NOTHING_UPLOADED };
}

async function upload(call: Call): Promise<undefined> {
  const { engine, caller, query, request } = call;
  const container = query.get("container");
  if (container !== null)
    await engine.containers.ensureLayer(caller, engine.containers.find(caller.namespace, container).id);
  return await relay(call, await findPlaced(call), {
    method: "PUT",
    path: UPLOAD_PATHS.uploads,
    body: request,
  });
}

async function download(call: Call): Promise<undefined> {
  return await relay(call, await findPlaced(call), { path: UPLOAD_PATHS.files });
}

async function findPlaced({ engine, caller, query }: Call): Promise<VolumeInfo | undefined> {
  const volume = (await engine.volumes.list(caller)).find(({ name }) => name === query.get("volume"));
  if (volume === undefined) throw new EngineError(404, `get ${query.get("volume")}: no such volume`);
  const volumes = volume.placed === undefined ? [] : [volume.placed.name];
  const rejection = caller.rights?.checkLaunch({ users: [], secrets: [], volumes });
  if (rejection !== undefined) throw new EngineError(rejection.status, rejection.body.message);
  return volume.placed;
}

async function relay(call: Call, volume: VolumeInfo | undefined, request: AgentRequest): Promise<undefined> {
  const { engine, query, response, signal } = call;
  if (volume === undefined) throw new EngineError(409, "no container has started with the volume yet");
  const agent = await engine.agents.find(volume.agentId);
  if (agent === undefined)
    throw new EngineError(
      409,
      volume.reason ?? `the volume is on agent ${volume.hostname}, which is unreachable`,
    );
  const location = { owner: volume.owner, volume: volume.name, path: query.get("path") ?? "" };
  const received = await engine.agentClient
    .stream(agent.address, { ...request, query: location, signal })
    .catch((error: unknown) => Promise.reject(engineErrorOf(volume.hostname, error)));
  response.writeHead(200, { "Content-Type": received.headers["content-type"] ?? "text/plain" });
  // A failure destroys the response, which tells the client that it is incomplete.
  await pipeline(received, response).catch(() => undefined);
  return undefined;
}

function engineErrorOf(agent: string, error: unknown): EngineError {
  if (!(error instanceof AgentError))
    return new EngineError(503, `the request to agent ${agent} failed: ${errorMessage(error)}`);
  // An agent without the route names no file.
  const isOld = error.status === 404 && !error.message.includes("file");
  if (isOld) return new EngineError(501, `agent ${agent} runs a release without uploads: upgrade it`);
  return new EngineError(error.status, `agent ${agent}: ${error.message}`);
}

/** The next start uses the stored content. A running container gets it from its agent. */
async function replaceSecretFile({ engine, caller, query, json }: Call): Promise<Reply> {
  const file = SECRET_FILE.decode(await json(), "", () => undefined) as SecretFile;
  const { id, name, definition, status, runs } = engine.containers.find(
    caller.namespace,
    query.get("container") ?? "",
  );
  const old = definition.mounts.find(({ Destination }) => Destination === file.Target);
  if (old?.options?.content === undefined)
    throw invalid(`the container has no uploaded file at ${file.Target}`);
  const content = contentOf(file);
  if (content.data !== old.options.content.data || content.mode !== old.options.content.mode) {
    engine.checkRoom(caller.namespace);
    const mounts = definition.mounts.with(definition.mounts.indexOf(old), {
      ...old,
      options: { ...old.options, content },
    });
    const audit = userRequestOf(caller, "updated container", name);
    await engine.containers.update(id, { definition: { ...definition, mounts } }, audit);
  }
  const { agentAddress, containerId } = runs.at(-1) ?? {};
  if ((status === "running" || status === "paused") && agentAddress !== undefined)
    await engine.agentClient
      .json(agentAddress, {
        method: "PUT",
        path: UPLOAD_PATHS.configFile,
        query: { container: containerId, path: file.Target },
        body: Buffer.from(content.data, "base64"),
      })
      .catch((error: unknown) => Promise.reject(engineErrorOf(agentAddress, error)));
  return { status: 204 };
}
