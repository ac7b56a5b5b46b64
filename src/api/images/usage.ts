// Finds the images that removal and pruning must leave alone.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { declaredImages } from "../../kernel/upgrade.ts";
import { isBuiltInStore } from "../../state/built-in/principal.ts";
import { imagesOf, ownerOfTask } from "../../state/images/catalog.ts";
import type { ClusterState } from "../../state/model.ts";
import { namespaceOfTask } from "../../state/network/task-namespace.ts";
import { inflateValue } from "../store/inflate.ts";
import { findImage, imageRequests } from "./lookup.ts";

/** Maps the ids of the owner's images that tasks run to one such task each. */
export function runningImages(state: ClusterState, owner: string): ReadonlyMap<string, string> {
  const tasks = new Map<string, string>();
  for (const { spec, tasks: all } of state.frameworks.values()) {
    for (const task of all.values()) {
      if (isTerminal(task.state) || ownerOfTask(namespaceOfTask(state, spec, task), spec.principal) !== owner)
        continue;
      const { container, executor } = taskInfoOf(task.wire, task.role);
      for (const { reference } of [container, executor?.container].flatMap(imageRequests))
        tasks.set(reference, task.id);
    }
  }
  return new Map(
    [...tasks].flatMap(([reference, taskId]) => {
      const image = findImage(imagesOf(state, owner), reference);
      return image === undefined ? [] : [[image.id, taskId] as const];
    }),
  );
}

/** The digests and ids that store entries pin for the owner, which is a namespace or a principal. */
export function pinnedDigests(state: ClusterState, owner: string): ReadonlySet<string> {
  const [namespace] = namespacesOfOwner(owner);
  const digests = new Set<string>();
  for (const store of state.stores.all.values()) {
    if (namespace === undefined && store.owner !== owner) continue;
    // Any principal can have a store of a built-in name, and no master has authorized the paths in its values.
    const isTrusted = namespace === undefined || isBuiltInStore(state, store);
    for (const entry of store.entries.values()) {
      const declared = isTrusted ? declaredImages(store.name, entry, inflateValue) : entry.declares;
      const { paths = [], images = [] } = declared ?? {};
      const namespaces = paths.map(namespaceNameOf).filter((name) => state.namespaces.has(name));
      if (namespace === undefined ? namespaces.length === 0 : namespaces.includes(namespace))
        for (const digest of images) digests.add(digest);
    }
  }
  return digests;
}
