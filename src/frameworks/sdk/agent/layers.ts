// The writable layers of an agent. `agent` is `host:port`. The functions throw an AgentError if the agent refuses.
import { type FileChange, LAYER_PATHS, type LayerInfo } from "../../../contract/layers/api.ts";
import type { AgentClient } from "./client.ts";

/** Lists the layers that the client may view, or the one with the id. Measuring sizes reads every directory. */
export function listLayers(
  client: AgentClient,
  agent: string,
  { id, withSize = false }: { readonly id?: string; readonly withSize?: boolean } = {},
): Promise<readonly LayerInfo[]> {
  const query = { layer: id, size: withSize };
  return client.json(agent, { path: LAYER_PATHS.layers, query, ...(withSize ? { timeoutMs: 0 } : {}) });
}

/** Succeeds if the layer does not exist. Fails with status 409 while a container runs on it. */
export function removeLayer(client: AgentClient, agent: string, layer: string): Promise<void> {
  return client.json(agent, { method: "DELETE", path: LAYER_PATHS.layers, query: { layer } });
}

/** Lists the paths that differ from the image. */
export function listChanges(
  client: AgentClient,
  agent: string,
  layer: string,
  signal?: AbortSignal,
): Promise<readonly FileChange[]> {
  return client.json(agent, { path: LAYER_PATHS.changes, query: { layer }, timeoutMs: 0, signal });
}

/** Copies a layer's files into the layer with the same id and image on another agent. No container may run on that one. */
export async function copyLayer(
  client: AgentClient,
  layer: string,
  { from, to }: { readonly from: string; readonly to: string },
  signal?: AbortSignal,
): Promise<void> {
  const request = { path: LAYER_PATHS.diff, query: { layer }, timeoutMs: 0, signal };
  const body = await client.stream(from, request);
  await client.json(to, { ...request, method: "PUT", body }).finally(() => body.destroy());
}
