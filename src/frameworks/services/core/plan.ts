// Plans the steps of a deployment as Marathon does: stop deleted run specs, create new ones with no instances, then
// scale and restart in dependency order.
import type { PathId } from "../definitions/types.ts";
import type { DeploymentAction, DeploymentActionName, Group, RunSpec, Wanted } from "../model.ts";
import { configOf, countOf, dependenciesOf } from "./spec.ts";

type Specs = ReadonlyMap<PathId, RunSpec | undefined>;
type Verb = "Start" | "Stop" | "Scale" | "Restart";

/** Actions that a superseded deployment had started but not completed. */
export type Unfinished = Map<PathId, "Scale" | "Restart">;

/**
 * `before` and `after` have the same keys: the changed run specs.
 * @returns no steps if there is nothing to do
 */
export function planSteps(
  before: Specs,
  after: Specs,
  wanted: Wanted,
  unfinished: Unfinished,
): readonly (readonly DeploymentAction[])[] {
  const stops = [...before].flatMap(([id, old]) =>
    old !== undefined && after.get(id) === undefined ? [actionOf("Stop", old, id)] : [],
  );
  const starts = [...after].flatMap(([id, spec]) =>
    spec !== undefined && before.get(id) === undefined ? [actionOf("Start", spec, id)] : [],
  );
  const levels = byDependency([...after.keys()], wanted).map((ids) =>
    ids.flatMap((id) => {
      const spec = after.get(id);
      return spec === undefined ? [] : changeOf(id, before.get(id), spec, unfinished.get(id));
    }),
  );
  return [stops, starts, ...levels].filter((step) => step.length > 0);
}

function changeOf(
  id: PathId,
  old: RunSpec | undefined,
  spec: RunSpec,
  unfinished: "Scale" | "Restart" | undefined,
): readonly DeploymentAction[] {
  if (old === undefined) return [actionOf("Scale", spec, id)];
  if (unfinished === "Restart" || configOf(old) !== configOf(spec)) return [actionOf("Restart", spec, id)];
  const isThere = unfinished === undefined && countOf(old) === countOf(spec);
  return isThere ? [] : [actionOf("Scale", spec, id)];
}

function actionOf(verb: Verb, spec: RunSpec, specId: PathId): DeploymentAction {
  const action: DeploymentActionName = spec.kind === "app" ? `${verb}Application` : `${verb}Pod`;
  return { action, specId };
}

/**
 * Groups ids into levels by their longest dependency chain, as Marathon does. Unchanged dependencies count too. A cycle
 * is cut where it is found.
 */
function byDependency(ids: readonly PathId[], wanted: Wanted): readonly (readonly PathId[])[] {
  const levelOf = new Map<PathId, number>();
  const needs = new Needs(wanted);

  /** Length of the id's longest dependency chain. */
  function level(id: PathId): number {
    const known = levelOf.get(id);
    if (known !== undefined) return known;
    levelOf.set(id, 0);
    let highest = 0;
    for (const other of needs.of(id)) highest = Math.max(highest, level(other) + 1);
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

/** Resolves the dependencies of a run spec, including those of its ancestor groups. */
class Needs {
  private readonly wanted: Wanted;
  private readonly expanded = new Map<PathId, readonly PathId[]>();

  constructor(wanted: Wanted) {
    this.wanted = wanted;
  }

  of(id: PathId): readonly PathId[] {
    const spec = this.wanted.specs.get(id);
    if (spec === undefined) return [];
    const groups = ancestorsOf(id).flatMap((each) => this.wanted.groups.get(each) ?? []);
    const named = [...dependenciesOf(spec), ...groups.flatMap(({ dependencies }: Group) => dependencies)];
    return named.flatMap((each) => this.inside(each)).filter((each) => each !== id);
  }

  /** Expands an id to the run spec itself, or to all run specs in the group. */
  private inside(id: PathId): readonly PathId[] {
    if (this.wanted.specs.has(id)) return [id];
    const known = this.expanded.get(id);
    if (known !== undefined) return known;
    const found = [...this.wanted.specs.keys()].filter((each) => isInside(each, id));
    this.expanded.set(id, found);
    return found;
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
