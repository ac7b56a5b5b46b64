// Reads a task's priority from its label.
import { labelError, readLabel } from "../labels.ts";
import { PRIORITY_LABEL } from "../priority-label.ts";
import type { TaskInfo } from "../types.ts";

/** Omits the default priority, 0. */
export function priorityOf(info: Pick<TaskInfo, "labels">): { readonly priority?: number } {
  const text = textOf(info);
  const priority = text === undefined ? 0 : (readLabel({ [PRIORITY_LABEL]: text }, PRIORITY_LABEL) ?? 0);
  return priority === 0 ? {} : { priority };
}

export function validatePriority(info: TaskInfo): string | null {
  const text = textOf(info);
  const error = text === undefined ? undefined : labelError(PRIORITY_LABEL, text, "service");
  return error === undefined ? null : `The label ${PRIORITY_LABEL} ${error}`;
}

/** Runs for every launch, so it does not build a table of all labels. */
function textOf({ labels }: Pick<TaskInfo, "labels">): string | undefined {
  const label = labels?.labels?.findLast(({ key }) => key === PRIORITY_LABEL);
  return label && (label.value ?? "");
}
