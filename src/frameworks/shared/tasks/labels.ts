// Builds the labels of tasks, executors and networks.
import type { Labels } from "../../../contract/types.ts";
import type { KVLabels } from "../definitions/types.ts";

/** Returns no field if there are no labels. */
export function labelsOf(labels: KVLabels | undefined): { readonly labels?: Labels } {
  const list = Object.entries(labels ?? {}).map(([key, value]) => ({ key, value }));
  return list.length === 0 ? {} : { labels: { labels: list } };
}
