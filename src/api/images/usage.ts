// Finds the images that removal and pruning must leave alone.
import { workloadsOf } from "../../access/workloads.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { imagesOf } from "../../state/images/catalog.ts";
import type { ClusterState } from "../../state/model.ts";
import { namespaceOfTask } from "../../state/network/task-namespace.ts";
import { type SecretBox, secretLocation } from "../store/secrets.ts";
import { findImage, imageRequests, ownerOfTask } from "./lookup.ts";

/** Maps the ids of the owner's images that tasks run to one such task each. */
export function runningImages(state: ClusterState, owner: string): ReadonlyMap<string, string> {
  const tasks = new Map<string, string>();
  for (const { spec, tasks: all } of state.frameworks.values()) {
    for (const task of all.values()) {
      if (
        isTerminal(task.state) ||
        ownerOfTask(namespaceOfTask(state, spec.name, task), spec.principal) !== owner
      )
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

/** Every digest that the stored services and jobs of the owner mention, including their old versions. */
export function pinnedDigests(
  state: ClusterState,
  owner: string,
  box: SecretBox | null,
): ReadonlySet<string> {
  const [namespace] = namespacesOfOwner(owner);
  const digests = new Set<string>();
  for (const store of state.stores.all.values()) {
    if (workloadsOf(store.name).workloads === undefined || (namespace === undefined && store.owner !== owner))
      continue;
    for (const [key, { value, secret }] of store.entries) {
      if (!key.includes(namespace ?? "")) continue;
      const text = secret === true ? (box?.open(value, secretLocation(store.name, key)) ?? "") : value;
      for (const [digest] of text.matchAll(/sha256:[0-9a-f]{64}/g)) digests.add(digest);
    }
  }
  return digests;
}
