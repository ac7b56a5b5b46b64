// The workload of a task. A declaration only names a task: the task's role decides its namespace and who may view it.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { isBuiltIn } from "../../kernel/built-in/frameworks.ts";
import {
  readWorkloadLabel,
  WORKLOAD_LABEL,
  WORKLOAD_PATH_CHARACTERS_MAX,
  type Workload,
} from "../../kernel/declarations/workload.ts";
import { workloadInId } from "../../migrations/kernel/undeclared-tasks.ts";
import type { ClusterState, Framework, Task } from "../model.ts";

/** Caches each task's workload, because reading a label decodes the task, and one report reads thousands. */
const DECLARED = new WeakMap<Task, Workload | undefined>();

/** Ignores an invalid declaration, which a master of an earlier release may have accepted. */
export function workloadOf(state: ClusterState, { spec }: Framework, task: Task): Workload | undefined {
  if (!DECLARED.has(task)) DECLARED.set(task, readWorkloadLabel(task.wire) ?? undefined);
  const declared = DECLARED.get(task);
  const isValid = declared !== undefined && checkNamespace(state, declared, task.role) === null;
  return isValid ? declared : workloadInId(spec, task.id);
}

/**
 * Returns an error message or null. The built-in frameworks still launch work that is older than its namespace, and
 * `workloadOf` ignores those declarations.
 */
export function validateWorkload(
  state: ClusterState,
  { spec }: Framework,
  role: string,
  wire: Task["wire"],
): string | null {
  const declared = isBuiltIn(spec) ? undefined : readWorkloadLabel(wire);
  if (declared === undefined) return null;
  return declared === null ? INVALID_LABEL : checkNamespace(state, declared, role);
}

const INVALID_LABEL =
  `The label ${WORKLOAD_LABEL} must be KIND:/PATH, such as "batch:/shop/report". A kind has lowercase letters, digits and ` +
  `dashes, and a path has up to ${WORKLOAD_PATH_CHARACTERS_MAX} printable ASCII characters without spaces`;

function checkNamespace({ namespaces }: ClusterState, { path }: Workload, role: string): string | null {
  if (namespaces.size === 0) return null;
  const actual = namespaces.get(namespaceNameOf(role))?.name;
  const claimed = path.includes("/", 1) ? namespaces.get(namespaceNameOf(path))?.name : undefined;
  if (claimed === actual) return null;
  return actual === undefined
    ? `The workload ${path} belongs to the namespace '${claimed}', but the task's role '${role}' is not in it`
    : `The task is in the namespace '${actual}', so the path of its workload must start with /${actual}/, but it is ${path}`;
}
