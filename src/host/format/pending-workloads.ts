// The part of the history's vocabulary for pending work that the CLI uses.
export {
  BUILT_IN_FRAMEWORKS,
  formatResourceRequest,
  type PendingWorkload,
  type QueuePage,
  type QueueRow,
} from "../../history/index.ts";
