// Renders groups with the contents that `embed` selects.

import { listPieces } from "../../../shared/api/reply.ts";
import { isTopLevel, ROOT } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState } from "../../model.ts";
import { treeOf } from "../group-tree.ts";
import { type AppPart, type AppRenderer, appParts } from "./apps.ts";
import { type PodView, renderPodStatus } from "./pods.ts";

const DEFAULT_EMBEDS = ["group.groups", "group.apps", "group.pods"];

export interface GroupView {
  readonly desired: DesiredState;
  readonly apps: AppRenderer;
  readonly pods: PodView;
  readonly parts: ReadonlySet<string>;
  readonly appParts: ReadonlySet<AppPart>;
}

export function groupParts(embeds: readonly string[]): Pick<GroupView, "parts" | "appParts"> {
  const requested = embeds.length === 0 ? DEFAULT_EMBEDS : embeds;
  const appEmbeds = requested.filter((embed) => embed.startsWith("group.apps."));
  return { parts: new Set(requested), appParts: appParts(appEmbeds) };
}

/** Yields JSON incrementally, because the result can be the entire tree with all its tasks. */
export function* renderGroup(view: GroupView, id: PathId): Iterable<string> {
  const { desired, parts } = view;
  const { groups, apps, pods } = treeOf(desired).childrenOf(id);
  const group = desired.groups.get(id);
  const ownFields = {
    dependencies: group?.dependencies ?? [],
    // As in Marathon, every group reports the root group's version.
    version: desired.groups.get(ROOT)?.version,
    ...(isTopLevel(id) ? { enforceRole: group?.enforceRole ?? false } : {}),
  };
  yield `{"id":${JSON.stringify(id)},"apps":`;
  yield* listPieces(parts.has("group.apps") ? apps : [], (app) => view.apps.render(app, view.appParts));
  yield ',"pods":';
  yield* listPieces(parts.has("group.pods") ? pods : [], (pod) => renderPodStatus(view.pods, pod));
  yield ',"groups":[';
  for (const [at, each] of (parts.has("group.groups") ? groups : []).entries()) {
    if (at > 0) yield ",";
    yield* renderGroup(view, each);
  }
  yield `],${JSON.stringify(ownFields).slice(1)}`;
}
