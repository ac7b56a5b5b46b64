// The files of a writable layer or of a running container. A relative path starts at the container's working directory.
// `agent` is `host:port`. The functions throw an AgentError if the agent refuses.
import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import {
  type ExtractOptions,
  type FileSystemId,
  LAYER_PATHS,
  type PathStat,
} from "../../../contract/layers/api.ts";
import { type AgentClient, readResponse } from "./client.ts";

export type FileLocation = FileSystemId & { readonly path: string };

/** Does not follow a final symlink, unless the path ends with `/` or `/.`. */
export function statPath(client: AgentClient, agent: string, location: FileLocation): Promise<PathStat> {
  return client.json(agent, { path: LAYER_PATHS.stat, query: location, timeoutMs: 0 });
}

/** Returns a tar archive whose entries start with the path's last component. */
export function readArchive(
  client: AgentClient,
  agent: string,
  location: FileLocation,
  signal?: AbortSignal,
): Promise<IncomingMessage> {
  return client.stream(agent, { path: LAYER_PATHS.archive, query: location, signal });
}

/** Extracts a tar archive, which may be compressed, into an existing directory. An invalid archive changes nothing. */
export async function writeArchive(
  client: AgentClient,
  agent: string,
  location: FileLocation,
  body: Readable | Uint8Array,
  options: ExtractOptions = {},
): Promise<void> {
  const query = { ...location, ...options };
  await readResponse(await client.stream(agent, { method: "PUT", path: LAYER_PATHS.archive, query, body }));
}

/** Returns a tar archive of the root file system, without the contents of mounts. */
export function exportFiles(
  client: AgentClient,
  agent: string,
  fileSystem: FileSystemId,
  signal?: AbortSignal,
): Promise<IncomingMessage> {
  return client.stream(agent, { path: LAYER_PATHS.export, query: fileSystem, signal });
}
