// The routes for a container's files: archives, changes and export. The agent that has the writable layer does the work.

import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { FileChange, FileSystemId } from "../../../contract/layers/api.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import {
  AgentError,
  exportFiles,
  listChanges,
  readArchive,
  statPath,
  writeArchive,
} from "../../sdk/agent/index.ts";
import { containerEvent } from "../core/events.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import type { Container } from "../model.ts";
import { requireLiveRun } from "../streams/runs.ts";
import {
  authorizeEntry,
  findContainerOrTask,
  findPlainContainer,
  isTask,
} from "../swarm/containers/lookup.ts";
import { pathStatHeader } from "./path-stat.ts";

const CHANGE_KINDS: Readonly<Record<FileChange["kind"], number>> = { modified: 0, added: 1, deleted: 2 };

export const fileRoutes: readonly Route[] = [
  { method: "HEAD", path: "/containers/:id/archive", access: "change", handle: statArchive },
  { method: "GET", path: "/containers/:id/archive", access: "change", handle: getArchive },
  { method: "PUT", path: "/containers/:id/archive", access: "change", handle: putArchive },
  { method: "GET", path: "/containers/:id/changes", access: "change", handle: getChanges },
  { method: "GET", path: "/containers/:id/export", access: "change", handle: exportContainer },
];

function statArchive(call: Call): Promise<Reply> {
  const path = pathOf(call);
  return onLayer(call, async (agent, files) => ({
    status: 200,
    headers: pathStatHeader(await statPath(call.engine.agentClient, agent, { ...files, path })),
  }));
}

function getArchive(call: Call): Promise<undefined> {
  const path = pathOf(call);
  const { agentClient } = call.engine;
  return onLayer(call, async (agent, files, container) => {
    const headers = pathStatHeader(await statPath(agentClient, agent, { ...files, path }));
    const archive = await readArchive(agentClient, agent, { ...files, path }, call.signal);
    emit(call, container, "archive-path");
    return await send(call, archive, { ...headers, "Content-Type": "application/x-tar" });
  });
}

function putArchive(call: Call): Promise<Reply> {
  const path = pathOf(call);
  const options = {
    noOverwriteDirNonDir: booleanParam(call.query, "noOverwriteDirNonDir"),
    asContainerUser: booleanParam(call.query, "copyUIDGID"),
  };
  return onLayer(call, async (agent, files, container) => {
    await writeArchive(call.engine.agentClient, agent, { ...files, path }, call.request, options);
    emit(call, container, "extract-to-dir");
    return { status: 200 };
  });
}

async function getChanges(call: Call): Promise<Reply> {
  if ((await findPlainContainer(call)).layerAgentId === undefined) return { status: 200, body: null };
  const changes = await onLayer(call, (agent, _, { id }) =>
    listChanges(call.engine.agentClient, agent, id, call.signal),
  );
  const body = changes.map(({ path, kind }) => ({ Path: path, Kind: CHANGE_KINDS[kind] }));
  return { status: 200, body: body.length === 0 ? null : body };
}

function exportContainer(call: Call): Promise<undefined> {
  return onLayer(call, async (agent, files, container) => {
    const archive = await exportFiles(call.engine.agentClient, agent, files, call.signal);
    emit(call, container, "export");
    return await send(call, archive, { "Content-Type": "application/octet-stream" });
  });
}

/** Docker resolves a relative path against the root, not the working directory. */
function pathOf({ query }: Call): string {
  const path = query.get("path") ?? "";
  if (path === "") throw invalid("bad parameter: path cannot be empty");
  return `/${path}`;
}

/** Places a container that has no layer yet, and converts the agent's errors. */
async function onLayer<T>(
  call: Call,
  work: (agent: string, files: FileSystemId, container: Container) => Promise<T>,
): Promise<T> {
  const { params, query } = call;
  const container = await findContainerOrTask(call, "change");
  const [agent, files] = await locate(call, container);
  try {
    return await work(agent, files, container);
  } catch (error) {
    if (error instanceof EngineError) throw error;
    if (!(error instanceof AgentError))
      throw new EngineError(
        503,
        `the request to the container's agent ${agent} failed: ${errorMessage(error)}`,
      );
    if (error.status === 404 && query.has("path"))
      throw new EngineError(404, `Could not find the file ${query.get("path")} in container ${params.id}`);
    throw new EngineError(error.status === 410 ? 409 : error.status, error.message);
  }
}

/** A task has files only while it runs. */
async function locate(
  { engine, caller }: Call,
  container: Container,
): Promise<readonly [string, FileSystemId]> {
  if (!isTask(container))
    return [await engine.containers.ensureLayer(caller, container.id), { layer: container.id }];
  authorizeEntry(engine, container);
  const { agentAddress, containerId } = requireLiveRun(container);
  return [agentAddress, { container: containerId }];
}

async function send(
  { response }: Call,
  archive: Readable,
  headers: Readonly<Record<string, string>>,
): Promise<undefined> {
  response.writeHead(200, headers);
  // A failure destroys the response, which tells the client that it is incomplete.
  await pipeline(archive, response).catch(() => undefined);
  return undefined;
}

function emit(call: Call, container: Container, action: string): void {
  call.engine.events.emit(containerEvent(container, action));
}
