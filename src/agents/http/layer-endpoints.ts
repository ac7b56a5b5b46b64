// Serves writable layers and the files of containers. File access is authorized like a session as root in the container.

import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import type { AclObject } from "../../access/actions.ts";
import type { AuthorizationRequest } from "../../access/gate.ts";
import { frameworkScope, inRole } from "../../access/workloads.ts";
import { type FileSystemId, LAYER_PATHS, type LayerInfo } from "../../contract/layers/api.ts";
import { LAYER_ID } from "../../contract/layers/request.ts";
import { EMPTY_OK, respondJson, sendText, writeResponseHead } from "../../http/responses.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { asId } from "../../kernel/ids.ts";
import {
  absolutePath,
  type ContainerFiles,
  containerUser,
  type FileSettings,
  type Layer,
} from "../files/container-files.ts";
import { extractArchive } from "../files/extract.ts";
import { atPath, FileError, missingLayer } from "../files/file-error.ts";
import type { FileTree } from "../files/file-tree.ts";
import { ARCHIVE_STALL_MS } from "../files/limits.ts";
import { withUpload, withUploadedFile } from "../files/upload.ts";
import type { UploadTarget } from "../files/upload-room.ts";
import type { AgentApi } from "./api.ts";
import { isLimitedMember } from "./container-calls.ts";
import { containerSubject } from "./subjects.ts";

export interface Exchange {
  readonly api: AgentApi;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
}

/** Loaded lazily, because the `tar` library would slow down every agent's startup. */
export const pack = () => import("../files/pack.ts");

export const LAYER_HANDLERS = {
  [LAYER_PATHS.layers]: handler((each) => (each.request.method === "DELETE" ? remove(each) : list(each))),
  [LAYER_PATHS.archive]: handler((each) => (each.request.method === "PUT" ? upload(each) : download(each))),
  [LAYER_PATHS.stat]: handler(async (exchange) => {
    const [{ statPath }, withPath] = [await pack(), await authorizePath(exchange)];
    respondJson(exchange.response, await withPath(statPath));
  }),
  [LAYER_PATHS.export]: handler(async (exchange) => {
    const [{ packRoot }, id] = [await pack(), await authorizeFiles(exchange)];
    await filesOf(exchange).withTree(id, (tree) => packRoot(tree, (archive) => send(exchange, archive)));
  }),
  [LAYER_PATHS.diff]: handler(async (exchange) => {
    const id = await authorizeLayer(exchange);
    if (exchange.request.method === "PUT") await applyDiff(exchange, id);
    else await filesOf(exchange).readDiff(id, (archive) => send(exchange, archive));
  }),
  [LAYER_PATHS.changes]: handler(async (exchange) => {
    const id = await authorizeLayer(exchange);
    respondJson(exchange.response, await filesOf(exchange).changes(id));
  }),
};

export function handler(handle: (exchange: Exchange) => Promise<void>) {
  return async (api: AgentApi, request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const query = new URL(request.url ?? "/", "http://agent").searchParams;
    try {
      await handle({ api, request, response, query });
    } catch (error) {
      const text = errorMessage(error);
      if (response.headersSent || !(error instanceof FileError))
        api.logger.warn("file request failed", { url: request.url, error: text });
      // Destroying the response tells the client that it is incomplete.
      if (response.headersSent) response.destroy();
      else sendText(response, { status: error instanceof FileError ? error.status : 500, text });
      request.resume();
    }
  };
}

export function filesOf({ api }: Exchange): ContainerFiles {
  const { files } = api.agent;
  if (files === undefined) throw new FileError(501, "this agent runs only plain processes");
  return files;
}

async function list(exchange: Exchange): Promise<void> {
  const { api, query, response } = exchange;
  const { files } = api.agent;
  const found = query.has("layer") ? [await files?.find(layerId(query))] : ((await files?.list()) ?? []);
  const layers: LayerInfo[] = [];
  for (const layer of found) {
    if (layer === undefined) continue;
    if (api.client?.authorize([{ permission: "view_containers", object: layerSubject(layer) }])) continue;
    const { user: _user, ...info } = layer;
    const hasSize = query.get("size") === "true";
    layers.push(hasSize ? { ...info, sizeBytes: await filesOf(exchange).size(layer.id) } : info);
  }
  respondJson(response, layers);
}

async function remove({ api, query, response }: Exchange): Promise<void> {
  const layer = await api.agent.files?.find(layerId(query));
  if (layer !== undefined) {
    authorize(api, [{ permission: "remove_nested_containers", object: layerSubject(layer) }]);
    assertOwnLayer(api, layer);
    await api.agent.files?.remove(layer.id);
  }
  sendText(response, EMPTY_OK);
}

async function download(exchange: Exchange): Promise<void> {
  const [{ packPath }, withPath] = [await pack(), await authorizePath(exchange)];
  await withPath((tree, path) => packPath(tree, path, (archive) => send(exchange, archive)));
}

async function upload(exchange: Exchange): Promise<void> {
  const { api, query, request, response } = exchange;
  const id = await authorizeFiles(exchange);
  const withPath = pathIn(exchange, id);
  const noOverwriteDirNonDir = query.get("noOverwriteDirNonDir") === "true";
  api.disableTimeout(request);
  const body = unlessStalled(response, request.iterator({ destroyOnReturn: false }));
  await api.agent.uploadRoom.receive(await targetOf(exchange, id), body, (upload) =>
    withUpload(upload.body, api.workDirectory, (read) =>
      withPath(async (tree, path, settings) => {
        const isUserOwned = settings.isRootDenied || query.get("asContainerUser") === "true";
        const owner = isUserOwned ? await containerUser(tree, settings) : undefined;
        const reserve = (point: string, bytes: number) => upload.reserveIn(tree, settings, point, bytes);
        await extractArchive(tree, path, read, { noOverwriteDirNonDir, owner, reserve });
      }),
    ),
  );
  sendText(response, EMPTY_OK);
}

/** The archive is not checked against a workload policy, as an upload is. */
async function applyDiff(exchange: Exchange, id: string): Promise<void> {
  const { api, request, response } = exchange;
  if (isLimitedMember(api.client))
    throw new FileError(403, "A member of a namespace cannot apply a diff to a layer");
  api.disableTimeout(request);
  const body = unlessStalled(response, request.iterator({ destroyOnReturn: false }));
  await api.agent.uploadRoom.receive(await targetOf(exchange, { layer: id }), body, (upload) =>
    withUploadedFile(upload.body, api.workDirectory, async (file) => {
      await upload.reserve((await file.stat()).size);
      await filesOf(exchange).applyDiff(id, file);
    }),
  );
  sendText(response, EMPTY_OK);
}

async function targetOf(exchange: Exchange, id: FileSystemId): Promise<UploadTarget> {
  if (!("layer" in id)) return id;
  const layer = await filesOf(exchange).find(id.layer);
  if (layer === undefined) throw missingLayer(id.layer);
  return { layer };
}

export async function send({ response }: Exchange, archive: AsyncIterable<Uint8Array>): Promise<void> {
  writeResponseHead(response, 200, { "Content-Type": "application/x-tar" });
  await pipeline(unlessStalled(response, archive), response);
}

export async function* unlessStalled(
  response: ServerResponse,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const timer = setTimeout(() => response.destroy(), ARCHIVE_STALL_MS);
  try {
    for await (const chunk of chunks) {
      timer.refresh();
      yield chunk;
    }
  } finally {
    clearTimeout(timer);
  }
}

type UsePath<T> = (tree: FileTree, path: string, settings: FileSettings) => Promise<T>;

async function authorizePath(exchange: Exchange): Promise<<T>(use: UsePath<T>) => Promise<T>> {
  return pathIn(exchange, await authorizeFiles(exchange));
}

/** Returns a function that opens the file system, for the requested path. */
function pathIn(exchange: Exchange, id: FileSystemId): <T>(use: UsePath<T>) => Promise<T> {
  const path = exchange.query.get("path") ?? "";
  if (path === "" || path.includes("\0")) throw new FileError(400, "Expecting a valid 'path' in the query");
  return (use) =>
    filesOf(exchange).withTree(id, (tree, settings) => {
      if (settings.isRootDenied && settings.hasHostMounts) throw new FileError(403, ROOT_ON_HOST);
      return atPath(path, () => use(tree, absolutePath(settings, path), settings));
    });
}

const ROOT_ON_HOST =
  "Files are copied as root, but the container mounts a host path and its workload policy forbids root (rule root)";

export async function authorizeFiles(exchange: Exchange): Promise<FileSystemId> {
  const { api, query } = exchange;
  const id = query.get("container");
  if (id === null) return { layer: await authorizeLayer(exchange) };
  const { containers } = api.agent.state;
  const container = containers.get(asId(id));
  let root = container;
  while (root?.parent !== undefined) root = containers.get(root.parent);
  // Without its id, the subject does not match the container's own executor token.
  const { id: _id, ...subject } = root === undefined ? {} : containerSubject(api.agent.state, root);
  authorize(api, rootSession(subject));
  if (container === undefined) throw new FileError(410, `the container ${id} does not exist on this agent`);
  const denial = isLimitedMember(api.client) ? api.agent.denyMemberEntry(container) : null;
  if (denial !== null) throw new FileError(403, denial);
  const { image, inside, layer } = container.spec;
  if (image === undefined || inside !== undefined)
    throw new FileError(501, "the container has no image of its own");
  return layer === undefined ? { container: id } : { layer: layer.id };
}

async function authorizeLayer({ api, query }: Exchange): Promise<string> {
  const id = layerId(query);
  const layer = await api.agent.files?.find(id);
  if (layer === undefined) throw missingLayer(id);
  authorize(api, rootSession(layerSubject(layer)));
  assertOwnLayer(api, layer);
  return id;
}

/** A layer may have been launched before its namespace had a workload policy. */
function assertOwnLayer({ client }: AgentApi, { principal }: Layer): void {
  if (isLimitedMember(client) && client?.principal?.name !== principal)
    throw new FileError(403, "A member of a namespace can access only the layers of their own frameworks");
}

function layerId(query: URLSearchParams): string {
  const id = query.get("layer") ?? "";
  if (!LAYER_ID.test(id)) throw new FileError(400, "Expecting a valid 'layer' in the query");
  return id;
}

function layerSubject({ frameworkName, principal, role, user }: Layer): AclObject {
  const owner = principal === "" ? {} : { principal };
  return inRole({ user, ...owner, ...frameworkScope({ name: frameworkName }, [role]) }, role);
}

export function rootSession(object: AclObject): readonly AuthorizationRequest[] {
  return [
    { permission: "launch_nested_container_sessions_under_parent_with_user", object },
    {
      permission: "launch_nested_container_sessions_as_user",
      object: { ...object, user: "root", boundUser: "root" },
    },
  ];
}

export function authorize({ client }: AgentApi, needs: readonly AuthorizationRequest[]): void {
  const denial = client?.authorize(needs) ?? null;
  if (denial !== null) throw new FileError(denial.status, denial.text);
}
