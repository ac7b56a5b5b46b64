// Recovers from lost calls: repeats kills after a subscription, and tells the reconciler which tasks are live.
import type { TaskRef } from "../../runtime/core.ts";
import type { JobsState } from "./model.ts";
import { endingReason, isEnding, killTasks, refreshWantedRoles } from "./runs.ts";
import { type Step, taskIdOf } from "./step.ts";

export function onSubscribed(step: Step, frameworkId: string): void {
  const { state, writes } = step;
  if (state.frameworkId !== frameworkId) {
    state.frameworkId = frameworkId;
    writes.push({ kind: "framework", value: frameworkId });
  }
  for (const runState of state.runs.values())
    if (runState.live > 0 && isEnding(runState)) killTasks(step, runState, endingReason(runState));
  refreshWantedRoles(state);
  state.offerControl.onSubscribed();
  state.reconciler.onSubscribed();
}

export function liveTasks({ runs }: JobsState): readonly TaskRef[] {
  return [...runs.values()].flatMap(({ run, tasks, live }) =>
    (live === 0 ? [] : [...tasks.values()])
      .filter(({ phase }) => phase === "live")
      .map((task) => ({ taskId: taskIdOf(run, task), agentId: task.agentId })),
  );
}
