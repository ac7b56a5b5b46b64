// `tepui/sdk`: the public API for framework authors.
export type { Given } from "../../contract/given.ts";
export type {
  FrameworkInfo,
  KillPolicy,
  Offer,
  OfferOperation,
  Resource,
  SchedulerCall,
  SchedulerEvent,
  TaskInfo,
  TaskState,
  TaskStatus,
} from "../../contract/types.ts";
export { FrameworkError, type FrameworkErrorCode, type FrameworkErrorReason } from "./errors.ts";
export { Framework, type FrameworkEvents, type FrameworkOptions } from "./framework.ts";
export type { HealthQuestion, TaskHealthCheck } from "./health-check.ts";
export type { Identity } from "./identity.ts";
export type {
  BodyReader,
  Outside,
  OutsideClock,
  OutsideFiles,
  OutsideTimer,
  Transport,
  TransportAnswer,
  TransportRequest,
} from "./outside.ts";
export { amountOf } from "./placement.ts";
export { launchGroup, type PodOptions } from "./pod.ts";
export type { PublishedPort } from "./ports.ts";
export { hasEnded, isOver, type RunTasksOptions, runTasks, type TaskOutcome } from "./run-tasks.ts";
export { readSandboxFile } from "./sandbox.ts";
export { Store, type StoreOptions } from "./store.ts";
export type {
  KeyStore,
  StoreChange,
  StoreChanged,
  StoreEntry,
  StoreListing,
  StoreNews,
  StoreRefusal,
  StoreValue,
} from "./store-types.ts";
export { type SandboxAddress, type TaskRequest, taskInfo } from "./task-request.ts";
export type { OfferConstraint, OfferConstraintSubject, OfferConstraintTest, OfferWishes } from "./wishes.ts";
