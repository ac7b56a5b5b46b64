// Indexed access to the cluster's state at any point in its log, for the web UI, the CLI and other tools.
export {
  type HistoryDependencies,
  type HistoryRequest,
  type HistoryResponse,
  handleHistoryRequest,
} from "./answers.ts";
export { decodeSegmentAnchor, LogFollower } from "./follower.ts";
export { HistoryReader } from "./historian.ts";
export { type ChangeNotification, ChangeTracker } from "./news.ts";
export { type CachedSegment, SegmentCache } from "./shelf.ts";
export type { LoggedEntry } from "./stretch.ts";
export { diagnoseByName } from "./views/diagnoses.ts";
export {
  BUILT_IN_FRAMEWORKS,
  findPendingWorkload,
  formatResourceRequest,
  type PendingWorkload,
} from "./views/waiting.ts";
