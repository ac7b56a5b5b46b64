// Turns group requests into edits of the desired state: replace a subtree, scale it or roll it back.
import { err, ok, type Result } from "../../../kernel/result.ts";
import type { Wanted } from "../model.ts";
import { completeApp } from "./app.ts";
import { ChangedMap } from "./changed-map.ts";
import { each, type Faults, idFaults, refusalOf, when, within } from "./common-rules.ts";
import type { Edit, Past } from "./edit.ts";
import { type GroupPart, groupPart, groupPatch } from "./group-shape.ts";
import { absolutePath, isTopLevel, isWithin, parentOf, parentsOf, ROOT, topOf } from "./paths.ts";
import { completePod } from "./pod.ts";
import { readWhole } from "./read-whole.ts";
import type { Unknown } from "./reader.ts";
import { type Refusal, refusal } from "./refusal.ts";
import { rolesFor } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import {
  childGroups,
  type Draft,
  draftOf,
  dropGroup,
  dropSpec,
  finished,
  newGroup,
  putGroup,
  putSpec,
  sharedIdRefusal,
  touchGroups,
} from "./tree.ts";
import type { App, PathId } from "./types.ts";

/** POST /v2/groups/{id}. `path` is `/` if the URL has no id. */
export function createGroup(
  path: PathId,
  body: unknown,
  past: Past,
  settings: DefinitionSettings,
): Result<Edit, Refusal> {
  const edit = changeGroup(path, body, past, settings);
  if (!edit.ok) return edit;
  const { change, ids } = edit.value;
  const [id = ROOT] = ids;
  return ok({
    ...edit.value,
    change(wanted, version) {
      const others = new ChangedMap(wanted.specs);
      const isApp = wanted.specs.get(id)?.kind === "app";
      if (isApp) others.delete(id);
      const changed = change({ ...wanted, specs: others }, version);
      if (!changed.ok) return changed;
      if (id === ROOT || wanted.groups.has(id)) {
        return err(refusal(409, `Group ${id} is already created. Use PUT to change this group.`));
      }
      return isApp ? err(refusal(409, `An app with the path ${id} already exists.`)) : changed;
    },
  });
}

/** PUT /v2/groups/{id} */
export function changeGroup(
  path: PathId,
  body: unknown,
  past: Past,
  settings: DefinitionSettings,
): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const read = readWhole(groupPart, body, unknown);
  if (!read.ok) return read;
  const part = read.value;
  const id = absolutePath(part.id ?? "", absolutePath(path));
  return ok({
    ids: [id],
    unknown,
    change(wanted, version) {
      const isWrong = refusalOf(groupFaults(id, part, wanted, changesServices(part)));
      if (isWrong !== undefined) return err(isWrong);
      const draft = draftOf(wanted, version, settings);
      if (isReadBack(part)) return withoutDeletions(wanted, newTree(draft, wanted, id, part));
      if (part.version !== undefined) return olderGroup(draft, id, part.version, past);
      if (part.scaleBy !== undefined) return scaledGroup(draft, id, part.scaleBy);
      return newTree(draft, wanted, id, part);
    },
  });
}

/** A group copied from a GET response also has a version, but is not a rollback request. */
function isReadBack({ pods, version }: GroupPart): boolean {
  return pods !== undefined && version !== undefined;
}

/** Rejects implicit deletions, because a GET response may be outdated or have empty lists due to `embed`. */
function withoutDeletions(before: Wanted, next: Result<Wanted, Refusal>): Result<Wanted, Refusal> {
  const deleted = next.ok ? [...before.specs.keys()].find((id) => !next.value.specs.has(id)) : undefined;
  const error = `the request would delete ${deleted}; remove the group's version to confirm`;
  const refused = refusalOf(when(deleted !== undefined, "/version", error));
  return refused === undefined ? next : err(refused);
}

/** @param changesApps true if the request contains apps at any level */
function* groupFaults(id: PathId, part: GroupPart, wanted: Wanted, isMixed: boolean): Faults {
  const isAlone = Object.keys(part).length === 1;
  const known = wanted.groups.get(id);
  const changesRole = part.enforceRole !== undefined && part.enforceRole !== (known?.enforceRole ?? false);
  yield* within("/id", idFaults(id));
  for (const name of ["version", "scaleBy"] as const) {
    const hasOthers = part[name] !== undefined && !isAlone && !(name === "version" && isReadBack(part));
    yield* when(hasOthers, `/${name}`, "not allowed in conjunction with other properties.");
  }
  yield* when(
    part.enforceRole === true && !isTopLevel(id),
    "/enforceRole",
    `enforceRole can only be set for top-level groups, and ${id} is not top-level`,
  );
  yield* when(
    known !== undefined && changesRole && isMixed,
    "/enforceRole",
    "enforceRole cannot be modified in a request that adds, removes or modifies services; please make these changes in separate requests.",
  );
  yield* within(
    "/apps",
    each(part.apps, (app) =>
      when(parentOf(absolutePath(app.id, id)) !== id, "/id", `Identifier is not child of '${id}'`),
    ),
  );
  yield* within(
    "/pods",
    each(part.pods, ({ spec }) =>
      when(parentOf(absolutePath(spec.id, id)) !== id, "/id", `Identifier is not child of '${id}'`),
    ),
  );
  yield* within(
    "/groups",
    each(part.groups, function* (group) {
      yield* when(group.id === undefined, "/id", "not defined");
      if (group.id !== undefined) yield* groupFaults(absolutePath(group.id, id), group, wanted, isMixed);
    }),
  );
}

function changesServices({ apps, groups = [] }: GroupPart): boolean {
  return apps !== undefined || groups.some(changesServices);
}

/** Working state while a subtree is replaced. */
interface NewTree {
  readonly draft: Draft;
  readonly wanted: Wanted;
  /** The existing apps, by parent group. */
  readonly appsIn: ReadonlyMap<PathId, readonly PathId[]>;
  /** Ids that are new or modified. */
  readonly changed: PathId[];
}

/**
 * Deletes apps and groups that are missing from a list in the request. An omitted list changes nothing, and pods are
 * never deleted from a group.
 */
function newTree(draft: Draft, wanted: Wanted, id: PathId, part: GroupPart): Result<Wanted, Refusal> {
  const tree: NewTree = { draft, wanted, appsIn: appsByGroup(wanted), changed: [] };
  const top = topOf(id) ?? "";
  const enforced = part.enforceRole ?? draft.groups.get(`/${top}`)?.enforceRole;
  const isWrong = replaceGroup(tree, id, part, enforced);
  if (isWrong !== undefined) return err(isWrong);
  touchGroups(draft, parentsOf(id));
  return finished(draft, tree.changed);
}

function appsByGroup({ specs }: Wanted): ReadonlyMap<PathId, readonly PathId[]> {
  const apps = new Map<PathId, PathId[]>();
  for (const [id, { kind }] of specs) {
    if (kind !== "app") continue;
    const group = parentOf(id);
    const others = apps.get(group);
    if (others === undefined) apps.set(group, [id]);
    else others.push(id);
  }
  return apps;
}

/** @returns the first validation failure, if any */
function replaceGroup(
  tree: NewTree,
  id: PathId,
  part: GroupPart,
  enforced: boolean | undefined,
): Refusal | undefined {
  const { draft } = tree;
  const known = draft.groups.get(id) ?? newGroup(id, draft);
  const dependencies = part.dependencies?.map((each) => absolutePath(each, id)) ?? known.dependencies;
  const isEnforced = part.enforceRole ?? known.enforceRole;
  const role = isTopLevel(id) && isEnforced !== undefined ? { enforceRole: isEnforced } : {};
  putGroup(draft, { ...known, dependencies, ...role });
  tree.changed.push(id);
  const isWrong = replaceApps(tree, id, part.apps, enforced) ?? putPods(tree, id, part, enforced);
  if (isWrong !== undefined || part.groups === undefined) return isWrong;
  const children = part.groups.map((group) => ({ group, child: absolutePath(group.id ?? "", id) }));
  const kept = new Set(children.map(({ child }) => child));
  for (const child of childGroups(draft, id)) if (!kept.has(child)) dropGroup(draft, child);
  for (const { child, group } of children) {
    const isEnforcedBelow = isTopLevel(child) ? group.enforceRole : enforced;
    const fault = replaceGroup(tree, child, group, isEnforcedBelow);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function replaceApps(
  { appsIn, changed, draft, wanted }: NewTree,
  group: PathId,
  apps: readonly App[] | undefined,
  enforced: boolean | undefined,
): Refusal | undefined {
  if (apps === undefined) return undefined;
  const { settings, version } = draft;
  const kept = new Set(apps.map(({ id }) => absolutePath(id, group)));
  for (const id of appsIn.get(group) ?? []) if (!kept.has(id)) dropSpec(draft, id);
  for (const app of apps) {
    const id = absolutePath(app.id, group);
    const roles = rolesFor(id, wanted, settings, { enforced });
    const stored = wanted.specs.get(id);
    const storedChecks = stored?.kind === "app" ? stored.definition.healthChecks : undefined;
    const complete = completeApp(app, { base: group, roles, settings, version, storedChecks });
    if (!complete.ok) return complete.error;
    const isWrong = sharedIdRefusal(draft, id, "app");
    if (isWrong !== undefined) return isWrong;
    putSpec(draft, { kind: "app", definition: complete.value });
    changed.push(id);
  }
  return undefined;
}

function putPods(
  { changed, draft, wanted }: NewTree,
  group: PathId,
  { pods = [] }: GroupPart,
  enforced: boolean | undefined,
): Refusal | undefined {
  const { settings, version } = draft;
  for (const { spec } of pods) {
    const id = absolutePath(spec.id, group);
    const roles = rolesFor(id, wanted, settings, { enforced });
    const pod = completePod({ ...spec, id }, { roles, settings, version });
    if (!pod.ok) return pod.error;
    const isWrong = sharedIdRefusal(draft, id, "pod");
    if (isWrong !== undefined) return isWrong;
    putSpec(draft, { kind: "pod", definition: pod.value });
    changed.push(id);
  }
  return undefined;
}

/** Scales all apps in the group, rounding up. Pods are not scaled. */
function scaledGroup(draft: Draft, group: PathId, factor: number): Result<Wanted, Refusal> {
  for (const [id, spec] of draft.specs) {
    if (spec.kind !== "app" || !isWithin(id, group)) continue;
    const instances = Math.ceil(spec.definition.instances * factor);
    putSpec(draft, { kind: "app", definition: { ...spec.definition, instances } });
  }
  touchGroups(draft, [group, ...parentsOf(group)]);
  return finished(draft, []);
}

function olderGroup(draft: Draft, id: PathId, version: string, past: Past): Result<Wanted, Refusal> {
  const then = past.wanted(version);
  if (then?.groups.has(id) !== true) {
    return err(refusal(422, `Group ${id} not available in version ${version}`));
  }
  dropGroup(draft, id);
  for (const group of then.groups.values()) if (isWithin(group.id, id)) putGroup(draft, group);
  const specs = [...then.specs].filter(([each]) => isWithin(each, id) && each !== id);
  for (const [, spec] of specs) putSpec(draft, spec);
  return finished(
    draft,
    specs.map(([each]) => each),
  );
}

/** PATCH /v2/groups/{id} */
export function patchGroup(path: PathId, body: unknown, settings: DefinitionSettings): Result<Edit, Refusal> {
  const unknown: Unknown[] = [];
  const read = readWhole(groupPatch, body, unknown);
  if (!read.ok) return read;
  const id = absolutePath(path);
  const isWrong = refusalOf(when(!isTopLevel(id), "", "Path needs to be top-level"));
  if (isWrong !== undefined) return err(isWrong);
  const enforceRole = read.value.enforceRole ?? settings.newGroupEnforceRole === "top";
  return ok({
    ids: [id],
    unknown,
    change(wanted, version) {
      const group = wanted.groups.get(id);
      if (group === undefined) return err(refusal(404, `Group '${id}' does not exist`, []));
      const draft = draftOf(wanted, version, settings);
      putGroup(draft, { ...group, enforceRole });
      return finished(draft, []);
    },
  });
}
