// Renders definitions as JSON for Marathon's REST API.
import type { AppDefinition, PodDefinition } from "./types.ts";

type Shown = Readonly<Record<string, unknown>>;

/** `isNew` omits `versionInfo`, as Marathon's POST response does. */
export function showApp(app: AppDefinition, { isNew = false }: { readonly isNew?: boolean } = {}): Shown {
  if (!isNew) return { ...app };
  const { versionInfo: _, ...rest } = app;
  return rest;
}

export function showPod(pod: PodDefinition): Shown {
  return { ...pod };
}
