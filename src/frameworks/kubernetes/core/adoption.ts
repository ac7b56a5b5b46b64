// Adopts the control plane replicas and nodes that were started after the backup from which the store was restored. The
// tasks of pods are not stored: reconciliation finds them in every term.
import { formatAddress } from "../../../kernel/address.ts";
import type { Finding, Survivor, Survivors } from "../../runtime/survivors.ts";
import { siteOf } from "../../sdk/placement/site.ts";
import type { ExecutorData } from "../protocol.ts";
import { addExecutor, EXECUTOR_KEY_PREFIX, onExecutorStatus } from "./executors.ts";
import type { ExecutorRecord, State, Step } from "./model.ts";
import { nodeLabelsOf } from "./selectors.ts";

export function classify({ spec }: State, task: Survivor): Finding {
  const launched = executorDataOf(task)?.spec ?? spec;
  const state = launched.generation > spec.generation ? "changed" : "adopted";
  return { state, kind: "Kubernetes cluster", owner: spec.name };
}

export function adopt(step: Step, { tasks, live }: Survivors): void {
  const { state, now, entries } = step;
  for (const task of tasks) {
    const record = recordOf(state, task);
    if (record === undefined || state.executors.has(record.id)) continue;
    // The end of a node makes the core forget all pods on its agent, so it must come first.
    for (const executor of state.executors.values()) {
      const { id, kind, agentId } = executor.record;
      if (kind === record.kind && agentId === record.agentId && !live.has(id))
        onExecutorStatus(step, executor, { task_id: { value: id }, state: "TASK_GONE" });
    }
    addExecutor(state, record, now).isAdopted = true;
    entries.push([EXECUTOR_KEY_PREFIX + record.id, JSON.stringify(record)]);
    state.reconciler.request({ taskId: record.id, agentId: record.agentId });
  }
}

/** Undefined unless the task is an executor's own. */
function recordOf({ spec }: State, task: Survivor): ExecutorRecord | undefined {
  const { info, executor, agent } = task;
  const data = executorDataOf(task);
  if (executor === undefined || data === undefined) return undefined;
  const place = siteOf(agent);
  const port = info.resources?.find(({ name }) => name === "ports")?.ranges?.range?.[0]?.begin;
  return {
    id: info.task_id.value,
    kind: data.kind,
    agentId: place.agentId,
    hostname: place.hostname,
    // Another generation than the cluster's would be replaced at once.
    generation: Math.min(data.spec.generation, spec.generation),
    ...(port === undefined
      ? {}
      : { apiServer: formatAddress({ host: agent.url?.address.ip ?? place.hostname, port }) }),
    labels: data.kind === "node" ? nodeLabelsOf(place) : {},
    info: { ...executor, data: textOf(executor.data) },
    goal: "running",
  };
}

function executorDataOf({ info, executor }: Survivor): ExecutorData | undefined {
  return executor?.executor_id.value === info.task_id.value ? JSON.parse(textOf(executor.data)) : undefined;
}

/** The data is ASCII. */
function textOf(data: Uint8Array = new Uint8Array()): string {
  return Array.from(data, (byte) => String.fromCharCode(byte)).join("");
}
