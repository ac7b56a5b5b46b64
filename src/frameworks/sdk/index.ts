// `tepui/sdk`: the public API for framework authors.
export type {
  MessageInit,
  /** @deprecated Use `MessageInit`. */
  MessageInit as Given,
} from "../../contract/message-init.ts";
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
export type { Identity } from "./identity.ts";
export type {
  BodyReader,
  Platform,
  /** @deprecated Use `Platform`. */
  Platform as Outside,
  PlatformClock,
  /** @deprecated Use `PlatformClock`. */
  PlatformClock as OutsideClock,
  PlatformFiles,
  /** @deprecated Use `PlatformFiles`. */
  PlatformFiles as OutsideFiles,
  PlatformTimer,
  /** @deprecated Use `PlatformTimer`. */
  PlatformTimer as OutsideTimer,
  Transport,
  TransportRequest,
  TransportResponse,
  /** @deprecated Use `TransportResponse`. */
  TransportResponse as TransportAnswer,
} from "./platform.ts";
export { Framework, type FrameworkEvents, type FrameworkOptions } from "./scheduler/framework.ts";
export type {
  OfferConstraint,
  OfferConstraintSubject,
  OfferConstraintTest,
  OfferPreferences,
  /** @deprecated Use `OfferPreferences`. */
  OfferPreferences as OfferWishes,
} from "./scheduler/offer-preferences.ts";
export { Store, type StoreOptions } from "./store.ts";
export type {
  KeyStore,
  StoreChange,
  StoreChanged,
  StoreEntry,
  StoreListing,
  StoreRejection,
  /** @deprecated Use `StoreRejection`. */
  StoreRejection as StoreRefusal,
  StoreValue,
  StoreWatchEvent,
  /** @deprecated Use `StoreWatchEvent`. */
  StoreWatchEvent as StoreNews,
} from "./store-types.ts";
export type {
  HealthCheckProbe,
  /** @deprecated Use `HealthCheckProbe`. */
  HealthCheckProbe as HealthQuestion,
  TaskHealthCheck,
} from "./tasks/health-check.ts";
export { amountOf } from "./tasks/placement.ts";
export { launchGroup, type PodOptions } from "./tasks/pod.ts";
export type { PublishedPort } from "./tasks/ports.ts";
export { hasEnded, isOver, type RunTasksOptions, runTasks, type TaskOutcome } from "./tasks/run-tasks.ts";
export { readSandboxFile } from "./tasks/sandbox.ts";
export { type SandboxAddress, type TaskRequest, taskInfo } from "./tasks/task-request.ts";
