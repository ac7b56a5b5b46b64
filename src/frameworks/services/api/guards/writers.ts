// Rejects a change that would give data a second writer. What an older release has accepted stays allowed, so that such a
// service can still be updated, scaled and rolled back.

import { shownName } from "../../../../kernel/agents/name.ts";
import { err, type Result } from "../../../../kernel/result.ts";
import type { Namespaces } from "../../../shared/definitions/namespaces.ts";
import {
  type OtherWorkloads,
  secondWriterError,
  type Writer,
} from "../../../shared/definitions/one-writer.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import { agentOfPlace } from "../../../shared/placement/place.ts";
import { instanceCountOf, isResident } from "../../core/run-spec.ts";
import { RELEASE_LABEL } from "../../core/settings/labels.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import { overlapsOf, writerOf, writersAmong } from "../../definitions/writers.ts";
import type { DesiredState, RunSpec, ServicesState } from "../../model.ts";
import { changedSpecs } from "./canaries.ts";

interface Context {
  readonly state: Pick<ServicesState, "versions" | "deployments"> & Partial<Pick<ServicesState, "instances">>;
  readonly namespaces: Namespaces;
  readonly otherWorkloads?: OtherWorkloads | undefined;
}

/** @param next the result of a change to `desired` */
export function checkWriters(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  context: Context,
): Result<DesiredState, Rejection> {
  if (!next.ok) return next;
  let others: readonly Writer[] | undefined;
  for (const spec of changedSpecs(desired, next.value)) {
    const earlier = earlierVersionsOf(context.state, desired.specs.get(spec.definition.id));
    let error = ownError(spec, earlier) ?? releaseError(spec, earlier.at(-1));
    const writer = writerOf(spec);
    if (error === undefined && writer !== undefined) {
      others ??= allWriters(next.value, context);
      const before = writerOf(desired.specs.get(spec.definition.id));
      error = secondWriterError(writer, before, others, context.namespaces);
    }
    if (error !== undefined)
      return err(createRejection(422, "Object is not valid", [{ path: "/", errors: [error] }]));
  }
  return next;
}

/** Oldest first. Those of a deleted service with the same id do not count. */
function earlierVersionsOf({ versions }: Context["state"], current: RunSpec | undefined): readonly RunSpec[] {
  if (current === undefined) return [];
  const history = [...(versions.get(current.definition.id)?.values() ?? [])];
  return [...history.slice(history.findLastIndex(({ deletedAt }) => deletedAt !== undefined) + 1), current];
}

function ownError(spec: RunSpec, earlier: readonly RunSpec[]): string | undefined {
  const overlaps = overlapsOf(spec);
  const accepted = overlaps.length === 0 ? [] : earlier.flatMap(overlapsOf);
  return overlaps.find(
    ({ kind, write }) =>
      !accepted.some((each) => each.kind === kind && each.write.location === write.location),
  )?.error;
}

/** Includes the versions that a failing update returns to. */
function allWriters({ specs }: DesiredState, { state, otherWorkloads }: Context): readonly Writer[] {
  const outgoing = [...state.deployments.values()].flatMap(({ before }) =>
    [...before].flatMap(([id, spec]) => {
      const current = specs.get(id);
      return spec !== undefined && current !== undefined && instanceCountOf(current) > 0 ? spec : [];
    }),
  );
  return [
    ...writersAmong(specs.values()),
    ...writersAmong(outgoing),
    ...absentWriters(state),
    ...(otherWorkloads?.writers() ?? []),
  ];
}

/** The tasks that could not be stopped. Another service would wait for them without an end. */
function absentWriters({ instances, versions }: Context["state"]): readonly Writer[] {
  return [...(instances?.values() ?? [])].flatMap(({ specId, specVersion, condition, goal, place }) => {
    const isAbsent = condition === "Unreachable" && goal !== "Running";
    const writer = isAbsent ? writerOf(versions.get(specId)?.get(specVersion)) : undefined;
    const title = `the last task of ${specId}, until its agent ${shownName(agentOfPlace(place))} returns or is marked gone,`;
    return writer === undefined ? [] : { ...writer, title };
  });
}

function releaseError(spec: RunSpec, old: RunSpec | undefined): string | undefined {
  return missesVolumes(spec) && !(old && missesVolumes(old))
    ? `${spec.definition.id} has persistent volumes, which belong to its instances, so ${RELEASE_LABEL} would run on an empty directory. Use a named volume, or migrate when the instance starts`
    : undefined;
}

export function missesVolumes(spec: RunSpec): boolean {
  return isResident(spec) && settingsOf(spec).rollout.releaseCommand !== undefined;
}
