// Renders definitions as JSON for Marathon's REST API.
import type { AppDefinition, PodDefinition } from "./types.ts";

type JsonObject = Readonly<Record<string, unknown>>;

/** `isNew` omits `versionInfo`, as Marathon's POST response does. */
export function renderAppDefinition(
  app: AppDefinition,
  { isNew = false }: { readonly isNew?: boolean } = {},
): JsonObject {
  if (!isNew) return { ...app };
  const { versionInfo: _, ...rest } = app;
  return rest;
}

export function renderPodDefinition(pod: PodDefinition): JsonObject {
  return { ...pod };
}
