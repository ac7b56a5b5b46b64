// Reads a task's priority from its label.
import { PRIORITY_LABEL } from "../../contract/priority-label.ts";
import type { TaskInfo } from "../../contract/types.ts";

/** The range of `Request.priority`, an int32. */
const PRIORITY_MAX = 2 ** 31 - 1;

/** Omits the default priority, 0. */
export function priorityOf(info: TaskInfo): { readonly priority?: number } {
  const priority = parsePriority(info);
  return priority === null || priority === 0 ? {} : { priority };
}

export function validatePriority(info: TaskInfo): string | null {
  if (parsePriority(info) !== null) return null;
  return `The label ${PRIORITY_LABEL} must be an integer from ${-PRIORITY_MAX - 1} to ${PRIORITY_MAX}`;
}

function parsePriority({ labels }: TaskInfo): number | null {
  const label = labels?.labels?.findLast(({ key }) => key === PRIORITY_LABEL);
  if (label === undefined) return 0;
  const text = label.value?.trim() ?? "";
  const priority = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  return priority >= -PRIORITY_MAX - 1 && priority <= PRIORITY_MAX ? priority : null;
}
