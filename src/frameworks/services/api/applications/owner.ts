// Decides which application a release belongs to, and whether it may have its parts.

import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import { jobName } from "../../../../kernel/built-in/task-ids.ts";
import { partition } from "../../../../kernel/lists.ts";
import { ok } from "../../../../kernel/result.ts";
import { absolutePath, isWithin, parentsOf, ROOT } from "../../../shared/definitions/paths.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Release } from "../../core/applications/model.ts";
import {
  type Owners,
  ownersOf,
  type Parts,
  type ReleaseState,
  releaseStateOf,
} from "../../core/applications/parts.ts";
import { changedIds, OverlayMap } from "../../definitions/edits/overlay-map.ts";
import type { Edit } from "../../definitions/index.ts";
import type { ApiContext } from "../context.ts";
import { wholeState } from "./views.ts";

export interface NamedPart {
  readonly name: string;
  readonly path: PathId;
  readonly exists: boolean;
  /** The latest release of the application that has it. */
  readonly owner: Release | undefined;
}

export function describeParts(
  state: ReleaseState,
  owners: Owners,
  jobs: ReleasedJobs,
  named: Parts,
): readonly NamedPart[] {
  const describe = (name: string, path: PathId, exists: boolean, release: Release | undefined) => {
    const owner = state.applications.get(release?.application ?? "")?.at(-1);
    return { name, path, exists, owner: exists || owner?.outcome === undefined ? owner : undefined };
  };
  return [
    ...named.services.map((id) => describe(id, id, state.specs.has(id), owners.services.get(id))),
    ...named.jobs.map((id) =>
      describe(jobName(id), pathOfJob(id), jobs.find(id) !== undefined, owners.jobs.get(id)),
    ),
  ];
}

/** Two files that share only their group stay two applications, so that the rollback of one leaves the other alone. */
export function defaultApplication(context: ApiContext, state: ReleaseState, parts: readonly NamedPart[]) {
  const owner = parts.find((each) => each.owner !== undefined)?.owner;
  if (owner !== undefined) return owner.application;
  const paths = parts.map(({ path }) => path);
  const [first = ROOT] = paths;
  const group = [first, ...parentsOf(first)].find((id) => paths.every((each) => isWithin(each, id))) ?? ROOT;
  const isOthers = (release: Release) =>
    paths.every((path) => release.services[path] === undefined) &&
    release.jobs.every(({ id }) => !paths.includes(pathOfJob(id)));
  const isTaken = state.applications.get(group)?.every(isOthers) === true;
  return group === ROOT || isTaken || checkApplicationId(context, group) !== undefined ? first : group;
}

/** The record counts toward the namespace of its path. A rule for a group may cover only what is inside it. */
export function checkApplicationId({ rights }: ApiContext, id: PathId): Rejection | undefined {
  return rights?.mayChange(`${id}/%`) === true ? undefined : rights?.checkChange(id);
}

/**
 * An application takes a part from another one if the file merges them, or if the part is inside its path. One that expires
 * neither takes nor gives up a part, because its removal would delete what nobody has declared temporary. The same holds for
 * a copy, whose file does not name the parts that it would replace.
 */
export function checkOwnership(
  application: PathId,
  parts: readonly NamedPart[],
  { isNamed, expires, isCopy }: Readonly<Record<"isNamed" | "expires" | "isCopy", boolean>>,
): Rejection | undefined {
  for (const { name, path, exists, owner } of parts) {
    if (owner?.application === application) continue;
    const isClosed = expires || isCopy || owner?.expiry !== undefined || owner?.copyOf !== undefined;
    const isFixed = isClosed || (isNamed && !isWithin(path, application));
    if (owner !== undefined && isFixed)
      return createRejection(409, `${name} belongs to the application ${owner.application}`);
    if (exists && expires)
      return createRejection(409, `${name} exists already, so it cannot join ${application}, which expires`);
    if (exists && isCopy)
      return createRejection(409, `${name} exists already, so it cannot join the copy ${application}`);
  }
  return undefined;
}

/** A copy may lie inside the group that a file prunes. The parts of other applications stay, with their groups. */
export function sparingOthers(context: ApiContext, edit: Edit, application: string | undefined): Edit {
  const owners = ownersOf(releaseStateOf(wholeState(context))).services;
  const change: Edit["change"] = (desired, version) => {
    const next = edit.change(desired, version);
    if (!next.ok) return next;
    const specs = new OverlayMap(next.value.specs);
    const groups = new OverlayMap(next.value.groups);
    const [named, deleted] = partition(changedIds(desired.specs, specs), (id) => specs.has(id));
    const own =
      application === undefined
        ? named.map((id) => owners.get(id)?.application)
        : [absolutePath(application)];
    for (const id of deleted) {
      const spec = desired.specs.get(id);
      const owner = owners.get(id)?.application;
      // A service that was applied by itself is an application with its own path.
      if (spec === undefined || owner === undefined || owner === id || own.includes(owner)) continue;
      specs.set(id, spec);
      for (const group of parentsOf(id).flatMap((each) => desired.groups.get(each) ?? []))
        if (!groups.has(group.id)) groups.set(group.id, group);
    }
    return ok({ specs, groups });
  };
  return { ...edit, change };
}
