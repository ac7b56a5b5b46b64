// The workload of a task that has no declaration which counts: an earlier release launched it without the label, or before
// its namespace existed, or a record has only its id.
import type { Named } from "../../kernel/built-in/frameworks.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { pathInId } from "../../kernel/built-in/task-ids.ts";
import type { Workload } from "../../kernel/declarations/workload.ts";

/** The service or job that the id of a built-in framework's task names. */
export function workloadInId(
  framework: Named,
  taskId: string,
): (Workload & { readonly kind: "service" | "job" }) | undefined {
  const { workloads } = workloadsOf(framework);
  const path = workloads && pathInId(workloads, taskId);
  return path === undefined ? undefined : { kind: workloads === "jobs" ? "job" : "service", path };
}
