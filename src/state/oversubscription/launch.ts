// Refuses revocable launches whose eviction would waste or damage more than their own work.
import { type Resources, scalarOf } from "../../allocator/index.ts";
import { restartGroupOf } from "../../kernel/declarations/restart-group.ts";
import { parseMeta } from "../../placement/resources/metadata.ts";
import { isRevocable } from "../../placement/resources/revocable.ts";
import type { TaskSpec } from "../commands.ts";

/** @param tasks one task, or the tasks of a group, which are evicted together with their executor */
export function validateRevocable(
  tasks: readonly Pick<TaskSpec, "resources" | "terms" | "wire">[],
  executor: Resources | undefined,
): string | null {
  if (!executor?.some(isRevocable) && !tasks.some(({ resources }) => resources.some(isRevocable)))
    return null;
  const all = [...(executor ?? []), ...tasks.flatMap(({ resources }) => resources)];
  const names = new Set(all.filter(isRevocable).map(({ name }) => name));
  const mixed = all.find((each) => names.has(each.name) && !isRevocable(each));
  if (mixed !== undefined)
    return `Cannot use both revocable and non-revocable '${mixed.name}' at the same time`;
  if (all.some((each) => scalarOf([each], "gpus") > 0))
    return "A task with revocable resources cannot use GPUs";
  if (all.some(({ meta }) => parseMeta(meta).disk?.persistence !== undefined))
    return "A task with revocable resources cannot use persistent volumes";
  // A restart hold could not keep resources that the agent may withdraw.
  if (tasks.some(({ wire }) => restartGroupOf(wire) !== undefined))
    return "A task of a service or of a restart group cannot use revocable resources";
  return tasks.some(({ terms }) => terms?.gang !== undefined)
    ? "A task of a gang cannot use revocable resources"
    : null;
}
