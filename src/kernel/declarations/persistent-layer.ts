// Tells whether the writable layer of a stored task's container outlives the task.

import type { StoredTaskInfo } from "../encoded-message.ts";
import { fieldsAt } from "./encoded-fields.ts";

export const LAYER_PARAMETER = "tepui-layer";

/** The field numbers of container.docker.parameters.key. */
const PARAMETER_KEYS = [9, 3, 5, 1];

interface DecodedTask {
  readonly container?: { readonly docker?: { readonly parameters?: readonly { readonly key: string }[] } };
}

export function hasPersistentLayer(task: StoredTaskInfo): boolean {
  return (typeof task === "string" ? fieldsAt(task, PARAMETER_KEYS) : decodedKeys(task)).includes(
    LAYER_PARAMETER,
  );
}

function decodedKeys({ container }: DecodedTask): readonly string[] {
  return (container?.docker?.parameters ?? []).map(({ key }) => key);
}
