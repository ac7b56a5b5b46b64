// Turns group requests into edits of the desired state: replace a subtree, scale it or roll it back.

import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { IgnoredField } from "../../../shared/definitions/combinators.ts";
import {
  absolutePath,
  isTopLevel,
  isWithin,
  parentOf,
  parentsOf,
  ROOT,
  topLevelNameOf,
} from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { each, toRejection, type Violations, when, within } from "../../../shared/definitions/violations.ts";
import type { DesiredState } from "../../model.ts";
import { normalizeApp } from "../normalization/app.ts";
import { normalizePod } from "../normalization/pod.ts";
import { type GroupRequest, groupPatchSchema, groupSchema } from "../schema/group.ts";
import { parseWithSchema } from "../schema/parse.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App } from "../types.ts";
import { validateId } from "../validation/common.ts";
import { rolesFor } from "../validation/roles.ts";
import {
  childGroups,
  type Draft,
  draftOf,
  dropGroup,
  dropSpec,
  finishDraft,
  newGroup,
  putGroup,
  putSpec,
  touchGroups,
  validateUniqueId,
} from "./draft.ts";
import type { Edit, VersionHistory } from "./edit.ts";
import { OverlayMap } from "./overlay-map.ts";

/** POST /v2/groups/{id}. `path` is `/` if the URL has no id. */
export function createGroup(
  path: PathId,
  body: unknown,
  history: VersionHistory,
  settings: DefinitionSettings,
): Result<Edit, Rejection> {
  const edit = changeGroup(path, body, history, settings);
  if (!edit.ok) return edit;
  const { change, ids } = edit.value;
  const [id = ROOT] = ids;
  return ok({
    ...edit.value,
    change(desired, version) {
      const others = new OverlayMap(desired.specs);
      const isApp = desired.specs.get(id)?.kind === "app";
      if (isApp) others.delete(id);
      const changed = change({ ...desired, specs: others }, version);
      if (!changed.ok) return changed;
      if (id === ROOT || desired.groups.has(id)) {
        return err(createRejection(409, `Group ${id} is already created. Use PUT to change this group.`));
      }
      return isApp ? err(createRejection(409, `An app with the path ${id} already exists.`)) : changed;
    },
  });
}

/** PUT /v2/groups/{id}. Without `prune`, it keeps the apps and groups that the request omits. */
export function changeGroup(
  path: PathId,
  body: unknown,
  history: VersionHistory,
  settings: DefinitionSettings,
  { prune } = { prune: true },
): Result<Edit, Rejection> {
  const ignoredFields: IgnoredField[] = [];
  const parsed = parseWithSchema(groupSchema, body, ignoredFields);
  if (!parsed.ok) return parsed;
  const request = parsed.value;
  const id = absolutePath(request.id ?? "", absolutePath(path));
  return ok({
    ids: [id],
    ignoredFields,
    change(desired, version) {
      const rejection = toRejection(validateGroup(id, request, desired, changesServices(request)));
      if (rejection !== undefined) return err(rejection);
      const draft = draftOf(desired, version, settings);
      if (isReadBack(request))
        return withoutDeletions(desired, replaceTree(draft, desired, id, request, prune));
      if (request.version !== undefined) return rolledBackGroup(draft, id, request.version, history);
      if (request.scaleBy !== undefined) return scaledGroup(draft, id, request.scaleBy);
      return replaceTree(draft, desired, id, request, prune);
    },
  });
}

/** A group copied from a GET response also has a version, but is not a rollback request. */
function isReadBack({ pods, version }: GroupRequest): boolean {
  return pods !== undefined && version !== undefined;
}

/** Rejects implicit deletions, because a GET response may be outdated or have empty lists due to `embed`. */
function withoutDeletions(
  before: DesiredState,
  next: Result<DesiredState, Rejection>,
): Result<DesiredState, Rejection> {
  const deleted = next.ok ? before.specs.keys().find((id) => !next.value.specs.has(id)) : undefined;
  const error = `the request would delete ${deleted}; remove the group's version to confirm`;
  const rejection = toRejection(when(deleted !== undefined, "/version", error));
  return rejection === undefined ? next : err(rejection);
}

/** @param changesApps true if the request contains apps at any level */
function* validateGroup(
  id: PathId,
  request: GroupRequest,
  desired: DesiredState,
  changesApps: boolean,
): Violations {
  const isAlone = Object.keys(request).length === 1;
  const existing = desired.groups.get(id);
  const changesRole =
    request.enforceRole !== undefined && request.enforceRole !== (existing?.enforceRole ?? false);
  yield* within("/id", validateId(id));
  for (const name of ["version", "scaleBy"] as const) {
    const hasOthers = request[name] !== undefined && !isAlone && !(name === "version" && isReadBack(request));
    yield* when(hasOthers, `/${name}`, "not allowed in conjunction with other properties.");
  }
  yield* when(
    request.enforceRole === true && !isTopLevel(id),
    "/enforceRole",
    `enforceRole can only be set for top-level groups, and ${id} is not top-level`,
  );
  yield* when(
    existing !== undefined && changesRole && changesApps,
    "/enforceRole",
    "enforceRole cannot be modified in a request that adds, removes or modifies services; please make these changes in separate requests.",
  );
  yield* each("/apps", request.apps, (app) =>
    when(parentOf(absolutePath(app.id, id)) !== id, "/id", `Identifier is not child of '${id}'`),
  );
  yield* each("/pods", request.pods, ({ spec }) =>
    when(parentOf(absolutePath(spec.id, id)) !== id, "/id", `Identifier is not child of '${id}'`),
  );
  yield* each("/groups", request.groups, function* (group) {
    yield* when(group.id === undefined, "/id", "not defined");
    if (group.id !== undefined) yield* validateGroup(absolutePath(group.id, id), group, desired, changesApps);
  });
}

function changesServices({ apps, groups = [] }: GroupRequest): boolean {
  return apps !== undefined || groups.some(changesServices);
}

/** Working state while a subtree is replaced. */
interface TreeReplacement {
  readonly draft: Draft;
  readonly desired: DesiredState;
  readonly prune: boolean;
  /** The existing apps, by parent group. */
  readonly existingApps: ReadonlyMap<PathId, readonly PathId[]>;
  /** Ids that are new or modified. */
  readonly changed: PathId[];
}

/**
 * With `prune`, deletes apps and groups that are missing from a list in the request. An omitted list changes nothing,
 * and pods are never deleted from a group.
 */
function replaceTree(
  draft: Draft,
  desired: DesiredState,
  id: PathId,
  request: GroupRequest,
  prune: boolean,
): Result<DesiredState, Rejection> {
  const tree: TreeReplacement = { draft, desired, prune, existingApps: appsByGroup(desired), changed: [] };
  const top = topLevelNameOf(id) ?? "";
  const enforced = request.enforceRole ?? draft.groups.get(`/${top}`)?.enforceRole;
  const rejection = replaceGroup(tree, id, request, enforced);
  if (rejection !== undefined) return err(rejection);
  touchGroups(draft, parentsOf(id));
  return finishDraft(draft, tree.changed);
}

function appsByGroup({ specs }: DesiredState): ReadonlyMap<PathId, readonly PathId[]> {
  const apps = specs.keys().filter((id) => specs.get(id)?.kind === "app");
  return Map.groupBy(apps, parentOf);
}

/** @returns the first validation failure, if any */
function replaceGroup(
  tree: TreeReplacement,
  id: PathId,
  request: GroupRequest,
  enforced: boolean | undefined,
): Rejection | undefined {
  const { draft } = tree;
  const existing = draft.groups.get(id) ?? newGroup(id, draft);
  const dependencies = request.dependencies?.map((each) => absolutePath(each, id)) ?? existing.dependencies;
  const isEnforced = request.enforceRole ?? existing.enforceRole;
  const role = isTopLevel(id) && isEnforced !== undefined ? { enforceRole: isEnforced } : {};
  putGroup(draft, { ...existing, dependencies, ...role });
  tree.changed.push(id);
  const rejection = replaceApps(tree, id, request.apps, enforced) ?? putPods(tree, id, request, enforced);
  if (rejection !== undefined || request.groups === undefined) return rejection;
  const children = request.groups.map((group) => ({ group, child: absolutePath(group.id ?? "", id) }));
  const listed = new Set(children.map(({ child }) => child));
  // The search visits all groups, and a new group has no children.
  const former = tree.prune && tree.desired.groups.has(id) ? childGroups(draft, id) : [];
  for (const child of former) if (!listed.has(child)) dropGroup(draft, child);
  for (const { child, group } of children) {
    const isEnforcedBelow = isTopLevel(child) ? group.enforceRole : enforced;
    const childRejection = replaceGroup(tree, child, group, isEnforcedBelow);
    if (childRejection !== undefined) return childRejection;
  }
  return undefined;
}

function replaceApps(
  { existingApps, changed, draft, desired, prune }: TreeReplacement,
  group: PathId,
  apps: readonly App[] | undefined,
  enforced: boolean | undefined,
): Rejection | undefined {
  if (apps === undefined) return undefined;
  const { settings, version } = draft;
  const listed = new Set(apps.map(({ id }) => absolutePath(id, group)));
  for (const id of existingApps.get(group) ?? []) if (prune && !listed.has(id)) dropSpec(draft, id);
  for (const app of apps) {
    const id = absolutePath(app.id, group);
    const roles = rolesFor(id, desired, settings, { enforced });
    const current = desired.specs.get(id);
    const stored = current?.kind === "app" ? current.definition : undefined;
    const normalized = normalizeApp(app, { base: group, roles, settings, version, stored });
    if (!normalized.ok) return normalized.error;
    const rejection = validateUniqueId(draft, id, "app");
    if (rejection !== undefined) return rejection;
    putSpec(draft, { kind: "app", definition: normalized.value });
    changed.push(id);
  }
  return undefined;
}

function putPods(
  { changed, draft, desired }: TreeReplacement,
  group: PathId,
  { pods = [] }: GroupRequest,
  enforced: boolean | undefined,
): Rejection | undefined {
  const { settings, version } = draft;
  for (const { spec } of pods) {
    const id = absolutePath(spec.id, group);
    const roles = rolesFor(id, desired, settings, { enforced });
    const pod = normalizePod({ ...spec, id }, { roles, settings, version, stored: desired.specs.get(id) });
    if (!pod.ok) return pod.error;
    const rejection = validateUniqueId(draft, id, "pod");
    if (rejection !== undefined) return rejection;
    putSpec(draft, { kind: "pod", definition: pod.value });
    changed.push(id);
  }
  return undefined;
}

/** Scales all apps in the group, rounding up. Pods are not scaled. */
function scaledGroup(draft: Draft, group: PathId, factor: number): Result<DesiredState, Rejection> {
  for (const [id, spec] of draft.specs) {
    if (spec.kind !== "app" || !isWithin(id, group)) continue;
    const instances = Math.ceil(spec.definition.instances * factor);
    putSpec(draft, { kind: "app", definition: { ...spec.definition, instances } }, true);
  }
  touchGroups(draft, [group, ...parentsOf(group)]);
  return finishDraft(draft, []);
}

function rolledBackGroup(
  draft: Draft,
  id: PathId,
  version: string,
  history: VersionHistory,
): Result<DesiredState, Rejection> {
  const removal = history.removal?.(id, version);
  if (removal !== undefined) return err(createRejection(422, removal));
  const previous = history.desiredState(version);
  if (previous?.groups.has(id) !== true) {
    return err(createRejection(422, `Group ${id} not available in version ${version}`));
  }
  dropGroup(draft, id);
  for (const group of previous.groups.values()) if (isWithin(group.id, id)) putGroup(draft, group);
  const specs = [...previous.specs].filter(([each]) => isWithin(each, id) && each !== id);
  for (const [, spec] of specs) putSpec(draft, spec);
  return finishDraft(
    draft,
    specs.map(([each]) => each),
  );
}

/** PATCH /v2/groups/{id} */
export function patchGroup(
  path: PathId,
  body: unknown,
  settings: DefinitionSettings,
): Result<Edit, Rejection> {
  const ignoredFields: IgnoredField[] = [];
  const parsed = parseWithSchema(groupPatchSchema, body, ignoredFields);
  if (!parsed.ok) return parsed;
  const id = absolutePath(path);
  const rejection = toRejection(when(!isTopLevel(id), "", "Path needs to be top-level"));
  if (rejection !== undefined) return err(rejection);
  const enforceRole = parsed.value.enforceRole ?? settings.newGroupEnforceRole === "top";
  return ok({
    ids: [id],
    ignoredFields,
    change(desired, version) {
      const group = desired.groups.get(id);
      if (group === undefined) return err(createRejection(404, `Group '${id}' does not exist`, []));
      const draft = draftOf(desired, version, settings);
      putGroup(draft, { ...group, enforceRole });
      return finishDraft(draft, []);
    },
  });
}
