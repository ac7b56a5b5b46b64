// Renders groups with the contents that `embed` selects.

import { isTopLevel, ROOT } from "../../definitions/paths.ts";
import type { PathId } from "../../definitions/types.ts";
import type { Wanted } from "../../model.ts";
import { treeOf } from "../group-tree.ts";
import { listPieces } from "../reply.ts";
import { type AppPart, type AppViewer, appParts } from "./apps.ts";
import { type PodView, shownPodStatus } from "./pods.ts";

const EVERYTHING = ["group.groups", "group.apps", "group.pods"];

export interface GroupView {
  readonly wanted: Wanted;
  readonly apps: AppViewer;
  readonly pods: PodView;
  readonly parts: ReadonlySet<string>;
  readonly appParts: ReadonlySet<AppPart>;
}

export function groupParts(embeds: readonly string[]): Pick<GroupView, "parts" | "appParts"> {
  const named = embeds.length === 0 ? EVERYTHING : embeds;
  const ofApps = named.filter((embed) => embed.startsWith("group.apps."));
  return { parts: new Set(named), appParts: appParts(ofApps) };
}

/** Yields JSON incrementally, because the result can be the entire tree with all its tasks. */
export function* shownGroup(view: GroupView, id: PathId): Iterable<string> {
  const { wanted, parts } = view;
  const { groups, apps, pods } = treeOf(wanted).in(id);
  const group = wanted.groups.get(id);
  const itself = {
    dependencies: group?.dependencies ?? [],
    // As in Marathon, every group reports the root group's version.
    version: wanted.groups.get(ROOT)?.version,
    ...(isTopLevel(id) ? { enforceRole: group?.enforceRole ?? false } : {}),
  };
  yield `{"id":${JSON.stringify(id)},"apps":`;
  yield* listPieces(parts.has("group.apps") ? apps : [], (app) => view.apps.show(app, view.appParts));
  yield ',"pods":';
  yield* listPieces(parts.has("group.pods") ? pods : [], (pod) => shownPodStatus(view.pods, pod));
  yield ',"groups":[';
  for (const [at, each] of (parts.has("group.groups") ? groups : []).entries()) {
    if (at > 0) yield ",";
    yield* shownGroup(view, each);
  }
  yield `],${JSON.stringify(itself).slice(1)}`;
}
