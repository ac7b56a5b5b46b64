// Rejects a change that raises a count above its limit. A stored definition that is above one can still be changed in
// other ways, scaled down and deleted.
import { deflateRawSync } from "node:zlib";
import { err, type Result } from "../../../../kernel/result.ts";
import { PLACEMENT_CONSTRAINTS_MAX } from "../../../shared/definitions/limits.ts";
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import { isWithin } from "../../../shared/definitions/paths.ts";
import type { Rejection } from "../../../shared/definitions/rejection.ts";
import { atMost, toRejection, type Violations } from "../../../shared/definitions/violations.ts";
import { SERVICE_INSTANCES_MAX } from "../../core/limits.ts";
import { healthChecksOf, instanceCountOf } from "../../core/run-spec.ts";
import { settingsOf } from "../../core/settings/settings.ts";
import { changedIds } from "../../definitions/edits/overlay-map.ts";
import {
  HEALTH_CHECKS_MAX,
  NAMESPACE_SERVICE_PORTS_MAX,
  NAMESPACE_SERVICES_MAX,
  POD_CONTAINERS_MAX,
  PORTS_PER_SERVICE_MAX,
} from "../../definitions/limits.ts";
import type { DesiredState, RunSpec } from "../../model.ts";
import { CHANGED_IDS_BYTES_MAX } from "../../store/limits.ts";

type Count<Subject> = readonly [
  path: string,
  what: string,
  limit: Readonly<Record<string, number>>,
  countOf: (subject: Subject) => number,
];

const SPEC_COUNTS: readonly Count<RunSpec>[] = [
  ["/instances", "instances", { SERVICE_INSTANCES_MAX }, instanceCountOf],
  [
    "/autoscaling/maxInstances",
    "instances",
    { SERVICE_INSTANCES_MAX },
    ({ definition }) => definition.autoscaling?.maxInstances ?? 0,
  ],
  ["/containers", "containers", { POD_CONTAINERS_MAX }, (spec) => settingsOf(spec).containers.length],
  ["", "ports", { PORTS_PER_SERVICE_MAX }, (spec) => settingsOf(spec).ports.length],
  ["/healthChecks", "health checks", { HEALTH_CHECKS_MAX }, (spec) => healthChecksOf(spec).length],
  [
    "/constraints",
    "constraints",
    { PLACEMENT_CONSTRAINTS_MAX },
    (spec) => settingsOf(spec).constraints.length,
  ],
];

interface Contents {
  readonly specs: readonly RunSpec[];
  readonly groups: number;
}

const NAMESPACE_COUNTS: readonly Count<Contents>[] = [
  ["", "apps, pods and groups", { NAMESPACE_SERVICES_MAX }, ({ specs, groups }) => specs.length + groups],
  [
    "",
    "service ports",
    { NAMESPACE_SERVICE_PORTS_MAX },
    ({ specs }) => specs.flatMap((each) => settingsOf(each).servicePorts).length,
  ],
];

/** @param next the result of a change to `desired` */
export function checkCounts(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  namespaces: Namespaces,
): Result<DesiredState, Rejection> {
  if (!next.ok) return next;
  const [first] = violationsOf(desired, next.value, namespaces);
  const rejection = first && toRejection([first]);
  return rejection === undefined ? next : err(rejection);
}

function* violationsOf(desired: DesiredState, next: DesiredState, namespaces: Namespaces): Violations {
  const ids = changedIds(desired.specs, next.specs);
  for (const id of ids) {
    const spec = next.specs.get(id);
    if (spec !== undefined) yield* raised(SPEC_COUNTS, desired.specs.get(id), spec, id);
  }
  yield* atMost(packedBytes(ids), "", "bytes of compressed ids in one change", { CHANGED_IDS_BYTES_MAX });
  const paths = [...ids, ...changedIds(desired.groups, next.groups)];
  for (const name of new Set(paths.flatMap((id) => namespaceOf(id, namespaces) ?? [])))
    yield* raised(NAMESPACE_COUNTS, contentsOf(desired, name), contentsOf(next, name), `namespace '${name}'`);
}

/** Does not compress what is small enough as it is. */
function packedBytes(ids: readonly string[]): number {
  const text = ids.join();
  return text.length <= CHANGED_IDS_BYTES_MAX ? text.length : deflateRawSync(text).length;
}

function* raised<Subject>(
  counts: readonly Count<Subject>[],
  before: Subject | undefined,
  after: Subject,
  name: string,
): Violations {
  for (const [path, what, limit, countOf] of counts) {
    const count = countOf(after);
    if (before === undefined || count > countOf(before))
      yield* atMost(count, path, `${what} for ${name}`, limit);
  }
}

function contentsOf({ specs, groups }: DesiredState, namespace: string): Contents {
  const isInside = (id: string): boolean => isWithin(id, `/${namespace}`);
  return {
    specs: [...specs.keys()].filter(isInside).flatMap((id) => specs.get(id) ?? []),
    groups: [...groups.keys()].filter(isInside).length,
  };
}
