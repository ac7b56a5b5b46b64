// An index of each group's children, cached per desired state.

import { parentOf, ROOT } from "../definitions/paths.ts";
import type { AppDefinition, PathId, PodDefinition } from "../definitions/types.ts";
import type { Wanted } from "../model.ts";

export interface GroupContents {
  readonly groups: PathId[];
  readonly apps: AppDefinition[];
  readonly pods: PodDefinition[];
}

const EMPTY: GroupContents = { groups: [], apps: [], pods: [] };
const trees: WeakMap<Wanted, GroupTree> = new WeakMap();

export function treeOf(wanted: Wanted): GroupTree {
  const tree = trees.get(wanted) ?? new GroupTree(wanted);
  trees.set(wanted, tree);
  return tree;
}

export class GroupTree {
  readonly #contents: Map<PathId, GroupContents> = new Map();

  constructor({ groups, specs }: Wanted) {
    for (const id of groups.keys()) if (id !== ROOT) this.#in(parentOf(id)).groups.push(id);
    for (const [id, spec] of specs) {
      if (spec.kind === "app") this.#in(parentOf(id)).apps.push(spec.definition);
      else this.#in(parentOf(id)).pods.push(spec.definition);
    }
  }

  /** Direct children only. */
  in(group: PathId): GroupContents {
    return this.#contents.get(group) ?? EMPTY;
  }

  /** Includes the apps of all subgroups. */
  appsWithin(group: PathId): readonly AppDefinition[] {
    const { apps, groups } = this.in(group);
    return [...apps, ...groups.flatMap((id) => this.appsWithin(id))];
  }

  #in(group: PathId): GroupContents {
    const known = this.#contents.get(group);
    if (known !== undefined) return known;
    const contents: GroupContents = { groups: [], apps: [], pods: [] };
    this.#contents.set(group, contents);
    return contents;
  }
}
