// The time-travel debugger: replay, inspection, expressions and bisection.
export { settingsText } from "../state/event-kinds/texts.ts";
export { describeEvent } from "./describe.ts";
export * from "./replay.ts";
export { bisect } from "./session/bisect.ts";
export {
  type Breakpoint,
  type EventFilter,
  findBreakpointHit,
  matchesEvent,
  mentionsAnyId,
} from "./session/breakpoints.ts";
export {
  type DebugLog,
  type DebugSegment,
  entriesAfter,
  entriesUpTo,
  type IndexedEntry,
} from "./session/debug-log.ts";
export { type Expression, parseExpression } from "./session/expression.ts";
export { diffSummaries, formatDifference, summarizeState } from "./session/state-diff.ts";
export {
  CLUSTER_VARIABLES,
  defineTable,
  findTableBySingular,
  STATE_TABLES,
  type Table,
  type Tables,
  type Value,
} from "./session/tables.ts";
export { toWallClockEvent } from "./wall-clock-event.ts";
