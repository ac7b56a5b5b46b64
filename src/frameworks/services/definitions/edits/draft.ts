// Edits the group tree, which is stored as flat maps. Creates missing ancestor groups and checks that ids are unique.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { isTopLevel, isWithin, parentOf, parentsOf, ROOT } from "../../../shared/definitions/paths.ts";
import type { Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { toRejection, when } from "../../../shared/definitions/violations.ts";
import { instanceCountOf, withInstanceCount, withinBounds, withoutMoreWriters } from "../../core/run-spec.ts";
import type { DesiredState, Group, RunSpec } from "../../model.ts";
import type { DefinitionSettings } from "../settings.ts";
import { hasCycle } from "../validation/dependencies.ts";
import { OverlayMap } from "./overlay-map.ts";

/** A desired state that is being edited. */
export interface Draft {
  readonly groups: OverlayMap<PathId, Group>;
  readonly specs: OverlayMap<PathId, RunSpec>;
  readonly before: DesiredState;
  readonly version: string;
  readonly settings: DefinitionSettings;
}

export function draftOf(desired: DesiredState, version: string, settings: DefinitionSettings): Draft {
  return {
    groups: new OverlayMap(desired.groups),
    specs: new OverlayMap(desired.specs),
    before: desired,
    version,
    settings,
  };
}

/** Gives the groups the draft's version, and creates those that are missing. */
export function touchGroups(draft: Draft, parents: readonly PathId[]): void {
  for (const id of parents) putGroup(draft, { ...(draft.groups.get(id) ?? newGroup(id, draft)), id });
}

export function newGroup(id: PathId, { settings, version }: Draft): Group {
  const isEnforced = settings.newGroupEnforceRole === "top";
  return { id, dependencies: [], version, ...(isTopLevel(id) ? { enforceRole: isEnforced } : {}) };
}

export function putGroup(draft: Draft, group: Group): void {
  draft.groups.set(group.id, { ...group, version: draft.version });
}

/** An autoscaled service keeps its count, so that applying its definition again does not undo the autoscaling. */
function withAutoscaledCount(spec: RunSpec, { specs }: Pick<DesiredState, "specs">): RunSpec {
  const { id, autoscaling } = spec.definition;
  if (autoscaling === undefined) return spec;
  const old = specs.get(id);
  const count = instanceCountOf(old ?? spec);
  const isPaused = count === 0 && old?.definition.autoscaling !== undefined;
  return withInstanceCount(
    spec,
    isPaused ? 0 : withinBounds(withoutMoreWriters(autoscaling, spec, count), count),
  );
}

/** @param isScaling the request is about the count itself */
export function putSpec(draft: Draft, spec: RunSpec, isScaling = false): void {
  const { id } = spec.definition;
  dropEmptyGroup(draft, id);
  touchGroups(draft, parentsOf(id));
  draft.specs.set(id, isScaling ? spec : withAutoscaledCount(spec, draft.before));
}

/** A run spec may take the id of an empty group. */
function dropEmptyGroup(draft: Draft, id: PathId): void {
  if (draft.groups.has(id) && !specsIn(draft, id).next().value) dropGroup(draft, id);
}

function* specsIn({ specs }: Draft, group: PathId): Generator<PathId, undefined> {
  for (const id of specs.keys()) if (isWithin(id, group)) yield id;
}

export function dropSpec(draft: Draft, id: PathId): void {
  draft.specs.delete(id);
  touchGroups(draft, parentsOf(id));
}

/** Deletes the group recursively. The root group is only emptied. */
export function dropGroup(draft: Draft, group: PathId): void {
  for (const id of draft.specs.keys()) if (id !== group && isWithin(id, group)) draft.specs.delete(id);
  for (const id of draft.groups.keys()) if (isWithin(id, group)) draft.groups.delete(id);
  touchGroups(draft, group === ROOT ? [ROOT] : parentsOf(group));
}

/** Direct children only. */
export function childGroups({ groups }: Draft, parent: PathId): readonly PathId[] {
  return [...groups.keys()].filter((id) => id !== ROOT && parentOf(id) === parent);
}

/**
 * Checks the draft for id conflicts and dependency cycles, and returns the new desired state.
 * @param changed ids that are new or modified
 */
export function finishDraft(draft: Draft, changed: readonly PathId[]): Result<DesiredState, Rejection> {
  const { groups, specs } = draft;
  const conflictingId = changed
    .flatMap((id) => [id, ...parentsOf(id)])
    .find((id) => groups.has(id) && specs.has(id));
  const kind =
    conflictingId !== undefined && specs.get(conflictingId)?.kind === "pod" ? "Pods" : "Applications";
  const path = conflictingId === undefined ? "" : pathOfGroup(draft, parentOf(conflictingId));
  const rejection =
    toRejection(
      when(conflictingId !== undefined, path, `Groups and ${kind} may not have the same identifier.`),
    ) ?? toRejection(when(hasCycle(draft, changed), "", "Dependency graph has cyclic dependencies."));
  return rejection === undefined ? ok({ groups, specs }) : err(rejection);
}

/** Rejects an id that both an app and a pod use. Like Marathon, reports it for every ancestor group. */
export function validateUniqueId(
  desired: DesiredState,
  id: PathId,
  kind: RunSpec["kind"],
): Rejection | undefined {
  const other = desired.specs.get(id);
  if (other === undefined || other.kind === kind) return undefined;
  const error = "Applications and Pods may not share the same id";
  return toRejection(parentsOf(id).map((group) => ({ path: pathOfGroup(desired, group), error })));
}

/** Marathon's error path indexes all non-root groups, sorted by depth. */
function pathOfGroup({ groups }: Pick<DesiredState, "groups">, id: PathId): string {
  if (id === ROOT) return "";
  const others = [...groups.keys()].filter((each) => each !== ROOT);
  return `/groups(${others.sort((a, b) => parentsOf(a).length - parentsOf(b).length).indexOf(id)})`;
}
