// `tepui/sdk`: the public API for framework authors.
export type {
  MessageInit,
  /** @deprecated Use `MessageInit`. */
  MessageInit as Given,
} from "../../contract/given.ts";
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
export type {
  HealthCheckProbe,
  /** @deprecated Use `HealthCheckProbe`. */
  HealthCheckProbe as HealthQuestion,
  TaskHealthCheck,
} from "./health-check.ts";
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
  StoreRejection,
  /** @deprecated Use `StoreRejection`. */
  StoreRejection as StoreRefusal,
  StoreValue,
  StoreWatchEvent,
  /** @deprecated Use `StoreWatchEvent`. */
  StoreWatchEvent as StoreNews,
} from "./store-types.ts";
export { type SandboxAddress, type TaskRequest, taskInfo } from "./task-request.ts";
export type {
  OfferConstraint,
  OfferConstraintSubject,
  OfferConstraintTest,
  OfferPreferences,
  /** @deprecated Use `OfferPreferences`. */
  OfferPreferences as OfferWishes,
} from "./wishes.ts";
