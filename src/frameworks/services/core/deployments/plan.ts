// Plans the steps of a deployment as Marathon does: stop deleted run specs, create new ones with no instances, then
// scale and restart in dependency order.
import { partition } from "../../../../kernel/lists.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DeploymentAction, DeploymentActionName, DesiredState, Group, RunSpec } from "../../model.ts";
import { configVersionOf, instanceCountOf } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";

type Specs = ReadonlyMap<PathId, RunSpec | undefined>;
type Verb = "Start" | "Stop" | "Scale" | "Restart";

/** Actions that a superseded deployment had started but not completed. */
export type UnfinishedActions = Map<PathId, "Scale" | "Restart">;

/**
 * `before` and `after` have the same keys: the changed run specs.
 * @returns no steps if there is nothing to do
 */
export function planSteps(
  before: Specs,
  after: Specs,
  desired: DesiredState,
  unfinished: UnfinishedActions,
  rolledBack: ReadonlySet<PathId> = new Set(),
): readonly (readonly DeploymentAction[])[] {
  const stops = [...before].flatMap(([id, old]) =>
    old !== undefined && after.get(id) === undefined ? [actionOf("Stop", old, id)] : [],
  );
  const starts = [...after].flatMap(([id, spec]) =>
    spec !== undefined && before.get(id) === undefined ? [actionOf("Start", spec, id)] : [],
  );
  // While it waited for its dependencies, an interrupted update would go on with the version that has failed.
  const [urgent, others] = partition(
    [...after.keys()],
    (id) => rolledBack.has(id) && unfinished.get(id) === "Restart",
  );
  const [first = [], ...later] = dependencyLevels(others, desired);
  const levels = [[...first, ...urgent], ...later].map((ids) =>
    ids.flatMap((id) => {
      const spec = after.get(id);
      return spec === undefined ? [] : actionsFor(id, before.get(id), spec, unfinished.get(id));
    }),
  );
  return [stops, starts, ...levels].filter((step) => step.length > 0);
}

function actionsFor(
  id: PathId,
  old: RunSpec | undefined,
  spec: RunSpec,
  unfinished: "Scale" | "Restart" | undefined,
): readonly DeploymentAction[] {
  if (old === undefined) return [actionOf("Scale", spec, id)];
  if (unfinished === "Restart" || configVersionOf(old) !== configVersionOf(spec))
    return [actionOf("Restart", spec, id)];
  const isUnchanged = unfinished === undefined && instanceCountOf(old) === instanceCountOf(spec);
  return isUnchanged ? [] : [actionOf("Scale", spec, id)];
}

function actionOf(verb: Verb, spec: RunSpec, specId: PathId): DeploymentAction {
  const action: DeploymentActionName = spec.kind === "app" ? `${verb}Application` : `${verb}Pod`;
  return { action, specId };
}

/**
 * Groups ids into levels by their longest dependency chain, as Marathon does. Unchanged dependencies count too. A cycle
 * is cut where it is found.
 */
function dependencyLevels(ids: readonly PathId[], desired: DesiredState): readonly (readonly PathId[])[] {
  const levelOf = new Map<PathId, number>();
  const graph = new DependencyGraph(desired);

  /** Length of the id's longest dependency chain. */
  function level(id: PathId): number {
    const cached = levelOf.get(id);
    if (cached !== undefined) return cached;
    levelOf.set(id, 0);
    let highest = 0;
    for (const other of graph.of(id)) highest = Math.max(highest, level(other) + 1);
    levelOf.set(id, highest);
    return highest;
  }

  const levels: PathId[][] = [];
  for (const id of ids) {
    const at = level(id);
    while (levels.length <= at) levels.push([]);
    levels[at]?.push(id);
  }
  return levels;
}

/** Those of `candidates` that depend on one of `ids`, also through other run specs. */
export function dependentsOf(
  ids: readonly PathId[],
  candidates: readonly PathId[],
  desired: DesiredState,
): readonly PathId[] {
  const graph = new DependencyGraph(desired);
  const [own, known] = [new Set(ids), new Map<PathId, boolean>()];
  function depends(id: PathId): boolean {
    if (!known.has(id)) {
      known.set(id, false);
      known.set(
        id,
        graph.of(id).some((each) => own.has(each) || depends(each)),
      );
    }
    return known.get(id) === true;
  }
  return candidates.filter((id) => !own.has(id) && depends(id));
}

/** Resolves the dependencies of a run spec, including those of its ancestor groups. */
class DependencyGraph {
  private readonly desired: DesiredState;
  private readonly expanded = new Map<PathId, readonly PathId[]>();

  constructor(desired: DesiredState) {
    this.desired = desired;
  }

  of(id: PathId): readonly PathId[] {
    const spec = this.desired.specs.get(id);
    if (spec === undefined) return [];
    const groups = ancestorsOf(id).flatMap((each) => this.desired.groups.get(each) ?? []);
    const declared = [
      ...settingsOf(spec).dependencies,
      ...groups.flatMap(({ dependencies }: Group) => dependencies),
    ];
    return declared.flatMap((each) => this.expand(each)).filter((each) => each !== id);
  }

  /** Expands an id to the run spec itself, or to all run specs in the group. */
  private expand(id: PathId): readonly PathId[] {
    if (this.desired.specs.has(id)) return [id];
    return this.expanded.getOrInsertComputed(id, () =>
      [...this.desired.specs.keys()].filter((each) => isInside(each, id)),
    );
  }
}

export function isInside(id: PathId, group: PathId): boolean {
  return id.startsWith(group === "/" ? "/" : `${group}/`);
}

/** For `/a/b/c`, returns `/a/b`, `/a` and `/`. */
export function ancestorsOf(id: PathId): readonly PathId[] {
  const parts = id.split("/").slice(1, -1);
  return parts.map((_, index) => `/${parts.slice(0, parts.length - index).join("/")}`).concat("/");
}
