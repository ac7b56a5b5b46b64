// Indexed access to the cluster's state at any point in its log, for the web UI, the CLI and other tools.

export type { CachedSegment } from "./cache/files.ts";
export { type CacheOptions, SegmentCache } from "./cache/segment-cache.ts";
export { type ChangeNotification, ChangeTracker } from "./change-tracker.ts";
export { changedDefinitions } from "./debugger/definitions.ts";
export { viewTables } from "./debugger/tables.ts";
export { decodeSegmentAnchor, LogFollower, type MemorySegment } from "./follower.ts";
export {
  type HistoryDependencies,
  type HistoryRequest,
  type HistoryResponse,
  type HistoryViews,
  handleHistoryRequest,
  readsPast,
} from "./handler.ts";
export { HistoryReader } from "./history-reader.ts";
export { withoutKubernetesObjects } from "./kubernetes-objects.ts";
export type { Regression } from "./regression/view.ts";
export { hasEntries, type LoggedEntry, type SegmentRange } from "./segment.ts";
export { contains, type HistoryStart, hasEvents, type Indexer } from "./segments.ts";
export type { LastChange } from "./timeline/last-change.ts";
export { nameMatcher } from "./timeline/name-matcher.ts";
export type { Timeline, TimelineLine } from "./timeline/view.ts";
export { diagnoseByName } from "./views/diagnoses.ts";
export { overviewFrom, type Totals } from "./views/overview.ts";
export type { QueuePage, QueueRow } from "./views/queue/model.ts";
export {
  BUILT_IN_FRAMEWORKS,
  formatResourceRequest,
  type PendingWorkload,
} from "./views/queue/pending.ts";
export { queueView } from "./views/queue/view.ts";
