// The messages of the Mesos v1 APIs as TypeScript types, generated from the files in proto/. Fields are snake_case as
// in Mesos' JSON, enums are their names, bytes are Uint8Array, and 64-bit integers are numbers, except for
// `nanoseconds` (bigint). Types in mesos.v1 keep their names, with nested names concatenated (`OfferOperationLaunch`).
// Types in the scheduler, executor, master, agent and maintenance packages are prefixed with the package
// (`SchedulerCall`).
export type * from "./generated/messages.ts";
/** The number of each enum value, by name: `enumNumbers.TaskState.TASK_RUNNING`. */
export { enumNumbers } from "./generated/schema.ts";
