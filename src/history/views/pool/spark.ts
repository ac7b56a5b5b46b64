// The list of Spark applications. Each is a framework with the application's name.
import type { ClusterState, Framework } from "../../../state/model.ts";
import { frameworkUsage } from "../usage.ts";
import { isSparkExecutor, namespaceOf } from "./workloads.ts";

/** The Java driver sets this label, so that an application is known before its first executor. */
const SPARK_LABEL = "io.tepui.spark-application";

export function sparkRows(state: ClusterState) {
  return [...state.frameworks.values(), ...state.completedFrameworks.values()]
    .filter(isSpark)
    .map((framework) => {
      const { id, spec, connection, tasks, completedTasks, registeredAt } = framework;
      const { cpus, mem } = frameworkUsage(state, framework);
      const { webui_url: page } = spec.wire;
      const activity = tasks.size > 0 ? "running" : "waiting";
      return {
        id,
        name: spec.name,
        user: spec.principal ?? spec.user,
        cpus,
        mem,
        registeredAt,
        namespace: namespaceOf(state, spec.roles[0]),
        state: connection.kind === "connected" ? activity : connection.kind,
        executors: tasks.size,
        failed: completedTasks.filter((task) => task.state === "TASK_FAILED").length,
        /** Spark's own web UI, which ends with the application. */
        page: typeof page === "string" && connection.kind !== "completed" ? page : null,
      };
    });
}

function isSpark({ spec, tasks, completedTasks }: Framework): boolean {
  const { labels = [] } = (spec.wire.labels ?? {}) as {
    readonly labels?: readonly { readonly key: string }[];
  };
  const [task = completedTasks[0]] = tasks.values();
  return labels.some(({ key }) => key === SPARK_LABEL) || (task !== undefined && isSparkExecutor(task));
}
