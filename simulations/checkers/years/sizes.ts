// Measures each part of a cluster's state. The parts are found by walking the objects, so a new one needs no entry here.
import type { ClusterWorld } from "../../../src/testkit/world.ts";

/** By path, such as `master.frameworks.spec.roles`: a number of values or files, or the characters in a store. */
export type Sizes = Map<string, number>;

/** Deeper values count toward their ancestor. */
const DEPTH_MAX = 3;

export function sizesOf(world: ClusterWorld): Sizes {
  const sizes: Sizes = new Map();
  const { services, jobs } = world.builtIns.active ?? {};
  const { stores, ...state } = world.state();
  addValues(sizes, "master", { ...state, stores: { ...stores, recent: stores.recent.size } });
  addValues(sizes, "services", services);
  addValues(sizes, "jobs", jobs?.state());
  for (const { name, entries } of stores.all.values())
    for (const { key, value } of entries.values())
      add(sizes, `store.${name}.${key.split("/")[0]}`, key.length + value.length);
  for (const { disk, volumes, runtime } of world.agents.filter(({ isUp }) => isUp)) {
    add(sizes, "agents.files", disk.paths().length);
    add(sizes, "agents.volumes", volumes.dirs.size);
    add(sizes, "agents.containers", runtime.containers.size);
  }
  return sizes;
}

function add(sizes: Sizes, path: string, size: number): void {
  sizes.set(path, (sizes.get(path) ?? 0) + size);
}

function addValues(sizes: Sizes, root: string, state: unknown): void {
  const seen = new Set<object>();
  const visit = (value: unknown, path: string, depth: number): void => {
    add(sizes, path, 1);
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || seen.has(value)) return;
    seen.add(value);
    if (value instanceof Map || value instanceof Set || Array.isArray(value))
      for (const item of value.values()) visit(item, path, depth);
    else
      for (const [name, field] of Object.entries(value))
        visit(field, depth < DEPTH_MAX ? `${path}.${name}` : path, depth + 1);
  };
  visit(state, root, 0);
}
