// `tepui/framework`: runs a user's pure core on the runtime of the built-in frameworks.

export type {
  Core,
  Decision,
  DecisionContext,
  Launch,
  ManagedWorkload,
  OfferedAgent,
  Slot,
  StoredForm,
  Task,
  TaskPhase,
  TaskResources,
  WaitingTasks,
  WorkloadSpec,
  WorkloadUses,
} from "../../frameworks/custom/types.ts";
export { startFramework } from "./start.ts";
export type { ApiOptions, FrameworkLogger, RunningFramework, StartOptions } from "./types.ts";
